-- The tables and views of a mirror. SQLite has `text` for `jsonb` and `timestamptz`, and 1 and 0 for `boolean`.
--
-- No database takes NUL in text, so it becomes U+FFFD. `original` is null unless that happened: then it is a JSON object with
-- the columns as they were.

create table ledger_mirror (layout integer not null);
insert into ledger_mirror values (1);

-- Block 0 is the genesis. `network` changes with each recovery.
create table ledger_blocks (
    height bigint not null primary key, network text not null, hash text not null, created timestamptz not null,
    proposer text, transactions integer not null
);

-- `result` is `ok` or `failed`. `output` is the reason of a failure, or what a contract returned. `details` is the operation
-- as signed, unless it consists of records that took effect.
create table ledger_transactions (
    height bigint not null, position integer not null, id text not null, author text not null,
    organisation text not null, operation text not null, result text not null, output text, details jsonb,
    original text,
    primary key (height, position)
);
create index ledger_transactions_by_id on ledger_transactions using hash (id);

create table ledger_endorsements (
    height bigint not null, position integer not null, endorser text not null, organisation text not null,
    primary key (height, position, endorser)
);

-- All public records that took effect. With a key, each revision is a row, and a cancellation repeats the content.
create table ledger_records (
    height bigint not null, position integer not null, item integer not null, type text, key text, owner text,
    revision bigint, cancelled boolean not null, content jsonb not null, original text,
    primary key (height, position, item)
);
create index ledger_records_by_key on ledger_records (type, key, owner, revision) where type is not null;
create index ledger_records_amending on ledger_records (type, key, owner, revision) where revision > 1;

-- The files that public records have; not their bytes. `item` is that of the revision that added one, and 0 for records
-- without a key.
create table ledger_documents (
    height bigint not null, position integer not null, item integer not null, name text not null,
    bytes bigint not null, sha256 text not null,
    primary key (height, position, item, name)
);

-- The records that each revision names.
create table ledger_references (
    height bigint not null, position integer not null, item integer not null, field text not null,
    target_type text not null, target_key text not null, target_owner text not null, type text not null,
    key text not null, owner text not null, revision bigint not null,
    primary key (height, position, item, field, target_type, target_key, target_owner)
);
create index ledger_references_out on ledger_references (type, key, owner, revision);
create index ledger_references_in on ledger_references (target_type, target_key, target_owner);

-- What contracts emitted. `data` is usually JSON.
create table ledger_events (
    height bigint not null, position integer not null, item integer not null, contract text not null,
    name text not null, data text not null, original text,
    primary key (height, position, item)
);
create index ledger_events_by_name on ledger_events (contract, name);

-- Members, policies, record types and the version of the rules, after each change. `position` is -1 for what a genesis or a
-- block itself sets. `encoded` is the entry as the state has it.
create table ledger_registry (
    height bigint not null, position integer not null, kind text not null, name text not null, organisation text,
    standing text, entry jsonb not null, encoded text not null, original text,
    primary key (height, position, kind, name)
);
create index ledger_registry_by_name on ledger_registry (kind, name, height, position);

-- What all members see of a private record. The revisions of one have the same `type`, `holders` and `tag`.
create table ledger_commitments (
    height bigint not null, position integer not null, id text not null unique, root text not null, type text,
    holders text not null, tag text, revision bigint, cancelled boolean not null, until timestamptz,
    primary key (height, position)
);
create index ledger_commitments_by_tag on ledger_commitments (tag, revision) where tag is not null;

-- The holders that a private record names, and those with which it was shared.
create table ledger_holders (
    height bigint not null, position integer not null, organisation text not null, record text not null,
    primary key (height, position, organisation)
);

-- A purge covers all revisions of the `record` that it names.
create table ledger_purges (
    height bigint not null, position integer not null, record text not null, type text, holders text, tag text,
    primary key (height, position)
);
create index ledger_purges_by_record on ledger_purges (record);
create index ledger_purges_by_tag on ledger_purges (tag, type, holders) where tag is not null;

-- The names of each type's views and columns. `note` says why one is not the type's or the field's own. Columns after the
-- first `initial` ones came with later revisions of the type.
create table ledger_views (type text not null primary key, name text not null unique, initial integer not null, note text);
create table ledger_columns (
    type text not null, ordinal integer not null, field text not null, name text not null, kind text not null,
    note text,
    primary key (type, ordinal)
);

-- Records without a key, and the current revisions of those that are not cancelled.
create view ledger_current as
select r.*,
    (select b.created from ledger_blocks b where b.height = r.height) as created,
    (select t.id from ledger_transactions t where t.height = r.height and t.position = r.position) as id,
    (select t.author from ledger_transactions t where t.height = r.height and t.position = r.position) as author
from ledger_records r
where not r.cancelled and not exists (
    select 1 from ledger_records n
    where n.type = r.type and n.key = r.key and n.owner = r.owner and n.revision = r.revision + 1 and n.revision > 1
);

-- `replaced` is the time of the next revision.
create view ledger_revisions as
select r.*,
    (select b.created from ledger_blocks b where b.height = r.height) as created,
    (select t.id from ledger_transactions t where t.height = r.height and t.position = r.position) as id,
    (select t.author from ledger_transactions t where t.height = r.height and t.position = r.position) as author,
    (select b.created from ledger_records n join ledger_blocks b on b.height = n.height
     where n.type = r.type and n.key = r.key and n.owner = r.owner and n.revision = r.revision + 1) as replaced
from ledger_records r
where r.key is not null;

-- What the last revision of each record names, also of a cancelled one.
create view ledger_links as
select r.type, r.key, r.owner, r.field, r.target_type, r.target_key, r.target_owner
from ledger_references r
where not exists (
    select 1 from ledger_records n
    where n.type = r.type and n.key = r.key and n.owner = r.owner and n.revision = r.revision + 1 and n.revision > 1
);

-- The registry as it is now.
create view ledger_entries as
select * from ledger_registry r
where not exists (
    select 1 from ledger_registry n
    where n.kind = r.kind and n.name = r.name and (n.height, n.position) > (r.height, r.position)
);

create view ledger_members as
select kind, name, organisation, standing, height, entry from ledger_entries where kind in ('organisation', 'node', 'user');
