-- The transfers of `minidlt bench --moves`: a unique key, no overdraft, and each account's history in an index.
drop table if exists accounts, transfers cascade;
create table accounts (id text collate "C" primary key, balance numeric not null check (balance >= 0))
    with (fillfactor = 30);
create table transfers (
    reference text collate "C" primary key,
    day date not null,
    isin text not null,
    price numeric not null,
    volume numeric not null check (volume >= 0),
    seller text collate "C" not null,
    buyer text collate "C" not null
);
create index on transfers (seller);
create index on transfers (buyer);
create sequence numbers cache 100 owned by transfers.reference;
create or replace function account(number int) returns text return 'Org01/' || lpad(number::text, 7, '0');
insert into accounts select account(number), 100000000000 from generate_series(0, 999) number;
analyze accounts;

-- A batch of transfers. One side of each is among the first `spread` accounts. The server makes the rows, which spares it
-- reading them, and each balance is updated once.
create or replace function transfer(size int, spread int) returns void language plpgsql set enable_seqscan = off as $$
declare
    ids text[];
    changes numeric[];
    updated int;
begin
    with pairs as (
        select turn % 2 as turn, floor(random() * spread)::int as one, 1 + floor(random() * 999)::int as distance
        from generate_series(1, size) turn
    ), inserted as (
        insert into transfers
        select 'T1-' || lpad(nextval('numbers')::text, 8, '0'), '2024-05-01', 'US5949181045', 42.17, distance,
            account((one + turn * distance) % 1000), account((one + (1 - turn) * distance) % 1000)
        from pairs returning seller, buyer, volume
    ), sums as (
        select id, sum(change) as change
        from inserted, lateral (values (seller, -volume), (buyer, volume)) sides (id, change) group by id
    )
    select array_agg(id), array_agg(change) into ids, changes from sums;
    -- Any two batches share accounts. One lock avoids deadlocks, and costs less than locking rows in order.
    perform pg_advisory_xact_lock(1);
    update accounts set balance = balance + change from unnest(ids, changes) sums (id, change) where accounts.id = sums.id;
    -- This costs less than two foreign keys.
    get diagnostics updated = row_count;
    assert updated = cardinality(ids);
end $$;
