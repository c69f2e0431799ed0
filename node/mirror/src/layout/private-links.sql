-- Replaces the view of `private-2.sql`. A key alone means only a private record that its writer had: any other is an
-- unrelated namesake. The writer is the author of the first revision with the reference. If this copy lacks the revision
-- before that one, it may also be the record's owner. An asset with a common key counts anyway, as it may have been bought.
create or replace view ledger_private_links with (security_invoker) as
select m.type, m.key, m.owner, m.field, m.target_type, m.target_key, coalesce(m.named,
    (select coalesce(max(case when t.owner = m.owner then t.owner end), min(t.owner)) from ledger_records t
     where t.type = m.target_type and t.key = m.target_key and t.height <= f.height and not exists (
        select 1 from ledger_records n
        where n.type = t.type and n.key = t.key and n.owner = t.owner and n.cancelled and n.height < f.height)),
    (select coalesce(max(case when t.owner = m.owner then t.owner end), min(t.owner)) from ledger_private_revisions t
     where t.type = m.target_type and t.key = m.target_key and t.height <= f.height and not exists (
        select 1 from ledger_private_revisions n
        where n.type = t.type and n.key = t.key and n.owner = t.owner and n.cancelled and n.height < f.height)
     and (exists (
        select 1 from ledger_holders h
        where h.height between t.height and f.height and h.record = t.id and (
            h.organisation = w.organisation or h.organisation = m.owner and f.revision > 1 and not exists (
                select 1 from ledger_private_revisions b
                where b.tag = f.tag and b.type = f.type and b.first_holders = f.holders and b.revision = f.revision - 1)))
     or exists (
        select 1 from ledger_entries y cross join ledger_entries book
        where y.kind = 'record-type' and y.name = t.type and cast(y.entry -> 'keyed' -> 'common' as text) = 'true'
        and book.kind = 'book' and book.entry ->> 'assets' = t.type)))
) as target_owner
from (
    select r.type, r.key, r.owner, r.tag, r.first_holders,
        j.value ->> 0 as field, j.value ->> 1 as target_type, j.value ->> 2 as target_key, j.value ->> 3 as named,
        (select min(e.revision) from ledger_private_revisions e cross join jsonb_array_elements(e.mentions) k
         where e.tag = r.tag and e.type = r.type and e.first_holders = r.first_holders and k.value = j.value) as since
    from ledger_private_revisions r cross join jsonb_array_elements(r.mentions) j
    where r.replaced is null
) m
left join ledger_commitments f on f.tag = m.tag and f.type = m.type and f.holders = m.first_holders and f.revision = m.since
left join ledger_transactions w on w.height = f.height and w.position = f.position;
