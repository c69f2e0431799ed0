-- `holders` stays those of the first revision. `new_holders` has those after this revision, if they differ.
-- `ledger_holders` also has the readers.
alter table ledger_commitments add column new_holders text;
alter table ledger_commitments add column readers text;

-- Private views gain columns, which must follow those that they already have.
alter table ledger_views add column migrated integer;
update ledger_views set migrated = (select count(*) from ledger_columns c where c.type = ledger_views.type);

-- The field's latest `x-unit`, such as `EUR` or `/currency`; and `decimal` if the column reads decimal text.
alter table ledger_columns add column unit text;
alter table ledger_columns add column format text;

-- What each revision did to each account. `ordinal` is the order within a transaction. `counterparty` is null if the
-- amount was issued or consumed. Amounts are text, because SQLite would round them.
create table ledger_public_postings (
    height bigint not null, position integer not null, item integer not null, ordinal integer not null,
    book text not null, account text not null, asset text not null, counterparty text, amount text not null,
    reserved text not null, balance_after text not null, reserved_after text not null, available_after text not null,
    primary key (height, position, item, ordinal)
);
create index ledger_postings_by_account on ledger_public_postings (book, account, asset, height, position, ordinal);

-- `--private` adds private books to this view, and so to those that follow.
create view ledger_postings as select p.*, cast(null as text) as private_id from ledger_public_postings p;

-- `amount` and `reserved` are signed changes. `id` is that of the transaction.
create view ledger_movements as
select p.height, p.position, p.ordinal, r.created, r.id, r.type, r.key, r.owner, r.revision, p.book, p.account, p.asset,
    p.counterparty, cast(p.amount as numeric) as amount, cast(p.reserved as numeric) as reserved,
    cast(p.balance_after as numeric) as balance_after, cast(p.reserved_after as numeric) as reserved_after, p.private_id
from ledger_postings p join ledger_revisions r on r.height = p.height and r.position = p.position and r.item = p.item;

-- What all members see of a keeper's decision: an extract for each private book and organisation that it may have moved.
create table ledger_extracts (
    height bigint not null, position integer not null, book text not null, organisation text not null,
    keeper text not null, readers text, id text not null unique, root text not null,
    primary key (height, position, book, organisation)
);

update ledger_mirror set layout = 2;
