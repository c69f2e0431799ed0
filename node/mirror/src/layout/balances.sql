create view ledger_balances as
select book, account, asset, cast(balance_after as numeric) as balance, cast(reserved_after as numeric) as reserved,
    cast(available_after as numeric) as available, height
from (select p.*, lead(p.height) over (partition by book, account, asset order by p.height, p.position, p.ordinal) as later
      from ledger_postings p) p
where later is null;
