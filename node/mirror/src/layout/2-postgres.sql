-- A batch has several private records.
alter table ledger_commitments drop constraint ledger_commitments_pkey, add primary key (height, position, id);
alter table ledger_holders drop constraint ledger_holders_pkey, add primary key (height, position, organisation, record);
