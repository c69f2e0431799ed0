-- What `--private` adds: the contents of private records. Rows go with a purge, and at their term.
create table ledger_private (
    id text not null primary key, until timestamptz, content jsonb not null, attachments jsonb, original text
);
-- So a grant on all tables shows none of them, also not through the views. That takes a policy.
alter table ledger_private enable row level security;
create index ledger_private_by_term on ledger_private (until) where until is not null;

create view ledger_private_revisions with (security_invoker) as
select c.height, c.position, c.id, c.type, c.holders, c.tag, c.revision, c.cancelled, c.until,
    p.content, p.attachments, p.original,
    (select b.created from ledger_blocks b where b.height = c.height) as created,
    (select t.author from ledger_transactions t where t.height = c.height and t.position = c.position) as author,
    (select b.created from ledger_commitments n join ledger_blocks b on b.height = n.height
     where n.tag = c.tag and n.type = c.type and n.holders = c.holders and n.revision = c.revision + 1) as replaced
from ledger_private p
join ledger_commitments c on c.id = p.id;

create view ledger_private_current with (security_invoker) as
select * from ledger_private_revisions where not cancelled and replaced is null;
