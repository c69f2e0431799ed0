-- A batch has several private records. SQLite cannot change a primary key, so the tables are rebuilt.
create table ledger_old as select * from ledger_commitments;
drop table ledger_commitments;
create table ledger_commitments (
    height bigint not null, position integer not null, id text not null unique, root text not null, type text,
    holders text not null, tag text, revision bigint, cancelled boolean not null, until timestamptz,
    primary key (height, position, id)
);
insert into ledger_commitments select * from ledger_old;
drop table ledger_old;

create table ledger_old as select * from ledger_holders;
drop table ledger_holders;
create table ledger_holders (
    height bigint not null, position integer not null, organisation text not null, record text not null,
    primary key (height, position, organisation, record)
);
insert into ledger_holders select * from ledger_old;
drop table ledger_old;

create index ledger_commitments_by_tag on ledger_commitments (tag, revision) where tag is not null;
