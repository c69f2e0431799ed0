-- The private contents that the copy should have, and lacks. A record may have a `type`, and an extract has a `book`.
create table ledger_private_gaps (
    id text not null primary key, height bigint not null, type text, book text, written_off boolean not null
);
create index ledger_private_gaps_by_book on ledger_private_gaps (book);
-- Whoever reads `ledger_postings` needs it, and its values are on the public ledger.
grant select on ledger_private_gaps to public;
