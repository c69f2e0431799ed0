-- The tables and views of a mirror. SQLite has `text` for `jsonb` and `timestamptz`, and 1 and 0 for `boolean`.
--
-- No database takes NUL in text, so it becomes U+FFFD. `original` is null unless that happened: then it is a JSON object with
-- the columns as they were.

create table ledger_mirror (layout integer not null);
insert into ledger_mirror values (1);

-- Block 0 is the genesis. `network` changes with each recovery.
create table ledger_blocks (
    height bigint primary key, network text not null, hash text not null, created timestamptz not null,
    proposer text, transactions integer not null
);

-- `result` is `ok` or `failed`. `output` is the reason of a failure, or what a contract returned. `details` is the operation
-- as signed, unless it consists of records that took effect.
create table ledger_transactions (
    height bigint, position integer, id text not null, author text not null, organisation text not null,
    operation text not null, result text not null, output text, details jsonb, original text,
    primary key (height, position)
);
create index ledger_transactions_by_id on ledger_transactions using hash (id);

create table ledger_endorsements (
    height bigint, position integer, endorser text, organisation text not null,
    primary key (height, position, endorser)
);

-- All public records that took effect. With a key, each revision is a row, and a cancellation repeats the content.
create table ledger_records (
    height bigint, position integer, item integer, type text, key text, owner text, revision bigint,
    cancelled boolean not null, content jsonb not null, original text,
    primary key (height, position, item)
);
create index ledger_records_by_key on ledger_records (type, key, owner, revision) where type is not null;
create index ledger_records_amending on ledger_records (type, key, owner, revision) where revision > 1;

-- The records that each revision names.
create table ledger_references (
    height bigint, position integer, item integer, field text, target_type text, target_key text, target_owner text,
    type text not null, key text not null, owner text not null, revision bigint not null,
    primary key (height, position, item, field, target_type, target_key, target_owner)
);
create index ledger_references_out on ledger_references (type, key, owner, revision);
create index ledger_references_in on ledger_references (target_type, target_key, target_owner);

-- What contracts emitted. `data` is usually JSON.
create table ledger_events (
    height bigint, position integer, item integer, contract text not null, name text not null, data text not null,
    original text,
    primary key (height, position, item)
);
create index ledger_events_by_name on ledger_events (contract, name);

-- Members, policies, record types and the version of the rules, after each change. `position` is -1 for what a genesis or a
-- block itself sets. `encoded` is the entry as the state has it.
create table ledger_registry (
    height bigint, position integer, kind text, name text, organisation text, standing text, entry jsonb not null,
    encoded text not null, original text,
    primary key (height, position, kind, name)
);
create index ledger_registry_by_name on ledger_registry (kind, name, height, position);

-- What all members see of a private record. The revisions of one have the same `type`, `holders` and `tag`.
create table ledger_commitments (
    height bigint, position integer, id text not null unique, root text not null, type text, holders text not null,
    tag text, revision bigint, cancelled boolean not null, until timestamptz,
    primary key (height, position)
);
create index ledger_commitments_by_tag on ledger_commitments (tag, revision) where tag is not null;

-- `action` is `hold`, `share` or `purge`, with a row for each organisation.
create table ledger_custody (
    height bigint, position integer, organisation text, action text not null, record text not null,
    primary key (height, position, organisation)
);
create index ledger_custody_purges on ledger_custody (record) where action = 'purge';

-- The names of each type's views and columns. `note` says why one is not the type's or the field's own. Columns after the
-- first `initial` ones came with later revisions of the type.
create table ledger_views (type text primary key, name text not null unique, initial integer not null, note text);
create table ledger_columns (
    type text, ordinal integer, field text not null, name text not null, kind text not null, note text,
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

-- `replaced` is the height of the next revision.
create view ledger_revisions as
select r.*,
    (select b.created from ledger_blocks b where b.height = r.height) as created,
    (select t.id from ledger_transactions t where t.height = r.height and t.position = r.position) as id,
    (select t.author from ledger_transactions t where t.height = r.height and t.position = r.position) as author,
    (select n.height from ledger_records n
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

-- A purge covers all revisions.
create view ledger_purged as
select record as id from ledger_custody where action = 'purge'
union all
select c.id
from ledger_custody p
join ledger_commitments named on named.id = p.record
join ledger_commitments c on c.tag = named.tag and c.type = named.type and c.holders = named.holders
where p.action = 'purge';
