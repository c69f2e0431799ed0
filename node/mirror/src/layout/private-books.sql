-- The movements in private books. They come from extracts, so a purge leaves them. `ordinal` is the order in the extract.
create table ledger_private_postings (
    extract_id text not null, ordinal integer not null, height bigint not null, position integer not null,
    item integer not null, private_id text not null, book text not null, account text not null, asset text not null,
    counterparty text, amount text not null, reserved text not null, balance_after text not null,
    reserved_after text not null, available_after text not null,
    primary key (extract_id, ordinal)
);
alter table ledger_private_postings enable row level security;
create index ledger_private_postings_by_account
    on ledger_private_postings (book, account, asset, height, position, ordinal);

-- The extracts that were copied. Some have no movements.
create table ledger_private_extracts (id text not null primary key);
