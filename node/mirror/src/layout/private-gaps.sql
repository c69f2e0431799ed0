-- The private contents that the copy should have, and lacks. A record may have a `type`, and an extract has a `book`.
create table ledger_private_gaps (
    id text not null primary key, height bigint not null, type text, book text, written_off boolean not null
);
create index ledger_private_gaps_by_book on ledger_private_gaps (book);
-- Whoever reads `ledger_postings` needs it, and its values are on the public ledger.
grant select on ledger_private_gaps to public;

-- A missing extract could have any account and asset. So a query fails unless it excludes that book.
create or replace view ledger_postings with (security_invoker) as
select p.*, cast(null as text) as private_id from ledger_public_postings p
union all
select height, position, item, ordinal, book, account, asset, counterparty, amount, reserved, balance_after,
    reserved_after, available_after, private_id
from ledger_private_postings
union all
select cast(failure as bigint), cast(failure as integer), cast(failure as integer), cast(failure as integer), book,
    failure, failure, failure, failure, failure, failure, failure, failure, failure
from (select book, cast(FAILURE as text) as failure from ledger_private_gaps where book is not null) g
where book is not null and length(coalesce(failure, book)) > 0;
