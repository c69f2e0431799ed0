-- `issue` and `authority` are policies.
create view ledger_books as
select name as book, cast(entry ->> 'decimals' as integer) as decimals, entry ->> 'keeper' as keeper,
    entry ->> 'assets' as assets, entry -> 'issue' as issue, entry -> 'authority' as authority,
    (entry -> 'dated') is not null as dated, cast(entry ->> 'closed_through' as date) as closed_through
from ledger_entries where kind = 'book';

update ledger_mirror set layout = 3;
