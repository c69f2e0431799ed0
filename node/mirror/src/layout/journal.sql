-- All rows of the tables of postings, including controls.
create or replace view ledger_journal{rights} as
select height, position, item, ordinal, book, account, asset, counterparty, amount, reserved, balance_after,
    reserved_after, available_after, cast(null as text) as private_id, date, forced, control, control_change, control_after
from ledger_public_postings p
{private_journal};

create or replace view ledger_postings as
select height, position, item, ordinal, book, account, asset, counterparty, amount, reserved, balance_after,
    reserved_after, available_after, private_id,
    coalesce(p.date, (select date(b.created at time zone 'UTC') from ledger_blocks b where b.height = p.height)) as value_date,
    forced
from ledger_journal p where control is null;

-- `amount` and `reserved` are signed changes. `id` is that of the transaction.
create or replace view ledger_movements{rights} as
select p.height, p.position, p.ordinal, {record_columns}, p.book, p.account, p.asset,
    p.counterparty, cast(p.amount as numeric) as amount, cast(p.reserved as numeric) as reserved,
    cast(p.balance_after as numeric) as balance_after, cast(p.reserved_after as numeric) as reserved_after, p.private_id,
    p.value_date, p.forced
from ledger_postings p {record_join};

-- Each change of a credit limit, or of the number of an account's freezes.
create or replace view ledger_controls{rights} as
select p.height, p.position, p.ordinal, {record_columns}, p.book, p.account, nullif(p.asset, '') as asset, p.control,
    cast(p.control_change as numeric) as change, cast(p.control_after as numeric) as value_after, p.private_id
from ledger_journal p {record_join}
where p.control is not null;

create or replace view ledger_balances as
select book, account, asset, cast(balance_after as numeric) as balance, cast(reserved_after as numeric) as reserved,
    cast(available_after as numeric) as available, height, cast(control_after as numeric) as credit_limit,
    ({is_frozen}) as frozen
from (select p.*, lead(p.height) over (partition by book, account, asset order by p.height, p.position, p.ordinal) as later
      from ledger_journal p) p
where later is null and asset <> '';
