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

create or replace view ledger_postings with (security_invoker) as
select p.*, cast(null as text) as private_id from ledger_public_postings p
union all
select height, position, item, ordinal, book, account, asset, counterparty, amount, reserved, balance_after,
    reserved_after, available_after, private_id
from ledger_private_postings;

-- `key` and `owner` are null if the copy does not have the record.
create or replace view ledger_movements with (security_invoker) as
select p.height, p.position, p.ordinal,
    (select b.created from ledger_blocks b where b.height = p.height) as created,
    (select t.id from ledger_transactions t where t.height = p.height and t.position = p.position) as id,
    cast(coalesce(r.type, c.type) as text) as type,
    cast(coalesce(r.key, (select v.key from ledger_private v where v.id = c.id)) as text) as key,
    cast(coalesce(r.owner, (select v.owner from ledger_private_revisions v where v.id = c.id)) as text) as owner,
    cast(coalesce(r.revision, c.revision) as bigint) as revision, p.book, p.account, p.asset,
    p.counterparty, cast(p.amount as numeric) as amount, cast(p.reserved as numeric) as reserved,
    cast(p.balance_after as numeric) as balance_after, cast(p.reserved_after as numeric) as reserved_after, p.private_id
from ledger_postings p
left join ledger_records r on r.height = p.height and r.position = p.position and r.item = p.item
left join ledger_commitments c on c.id = p.private_id;
