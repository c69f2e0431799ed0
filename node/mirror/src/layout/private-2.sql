-- `mentions` has the references in the content: field, type, key, and the owner if it is written there.
alter table ledger_private add column key text;
alter table ledger_private add column mentions jsonb;
create index ledger_private_by_key on ledger_private (key) where key is not null;

create or replace view ledger_private_revisions with (security_invoker) as
select c.height, c.position, c.id, c.type, coalesce(c.new_holders, c.holders) as holders,
    c.tag, c.revision, c.cancelled, c.until,
    p.content, p.attachments, p.original,
    (select b.created from ledger_blocks b where b.height = c.height) as created,
    (select t.author from ledger_transactions t where t.height = c.height and t.position = c.position) as author,
    (select b.created from ledger_commitments n join ledger_blocks b on b.height = n.height
     where n.tag = c.tag and n.type = c.type and n.holders = c.holders and n.revision = c.revision + 1) as replaced,
    p.key,
    (select t.organisation from ledger_commitments f
     join ledger_transactions t on t.height = f.height and t.position = f.position
     where f.tag = c.tag and f.type = c.type and f.holders = c.holders and f.revision = 1) as owner,
    c.readers, c.holders as first_holders, p.mentions
from ledger_private p
join ledger_commitments c on c.id = p.id;

create or replace view ledger_private_current with (security_invoker) as
select * from ledger_private_revisions where not cancelled and replaced is null;

-- As `ledger_links`. A key alone is resolved as of the first revision that had it. `target_owner` is null if this copy
-- does not have the target.
create view ledger_private_links with (security_invoker) as
select m.type, m.key, m.owner, m.field, m.target_type, m.target_key, coalesce(m.named,
    (select coalesce(max(case when t.owner = m.owner then t.owner end), min(t.owner)) from ledger_records t
     where t.type = m.target_type and t.key = m.target_key and t.height <= m.since and not exists (
        select 1 from ledger_records n
        where n.type = t.type and n.key = t.key and n.owner = t.owner and n.cancelled and n.height < m.since)),
    (select coalesce(max(case when t.owner = m.owner then t.owner end), min(t.owner)) from ledger_private_revisions t
     where t.type = m.target_type and t.key = m.target_key and t.height <= m.since and not exists (
        select 1 from ledger_private_revisions n
        where n.type = t.type and n.key = t.key and n.owner = t.owner and n.cancelled and n.height < m.since))
) as target_owner
from (
    select r.type, r.key, r.owner, j.value ->> 0 as field, j.value ->> 1 as target_type, j.value ->> 2 as target_key,
        j.value ->> 3 as named,
        (select min(e.height) from ledger_private_revisions e cross join jsonb_array_elements(e.mentions) k
         where e.tag = r.tag and e.type = r.type and e.first_holders = r.first_holders and k.value = j.value) as since
    from ledger_private_revisions r cross join jsonb_array_elements(r.mentions) j
    where r.replaced is null
) m;
