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

update ledger_mirror set layout = 2;
