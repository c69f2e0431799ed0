-- For both tables of postings, as in: psql --set postings=ledger_public_postings --file 3-postings.sql
-- `date` is the value date, or null for the day of the block.
alter table :postings add column date date;
alter table :postings add column forced boolean not null default false;

-- A row with a `control`, which is `limit` or `freeze`, moves nothing: its `amount` and `reserved` are 0. A freeze has
-- an empty `asset`, and the number of the account's freezes in `control_after`. All other rows have the credit limit
-- there, which `available_after` includes.
alter table :postings add column control text;
alter table :postings add column control_change text not null default '0';
alter table :postings add column control_after text not null default '0';
