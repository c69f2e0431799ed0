-- A publication of all tables, or of the schema, takes a new table at once, and its subscribers would stop at the first
-- row. It leaves out unlogged tables. A crash empties those, and the mirror then lists the gaps again.
do $migration$ begin
    if not exists (
        select 1 from pg_publication_tables where schemaname = current_schema and tablename = 'ledger_private_gaps'
    ) then
        return;
    end if;
    alter table ledger_private_gaps set unlogged;
    -- A standby refuses every query that names an unlogged table, so the views read it through this.
    execute format($function$
        create function ledger_readable_gaps() returns setof ledger_private_gaps
        language plpgsql stable parallel safe rows 1 set search_path = %I, pg_temp as $body$ begin
            if not pg_is_in_recovery()
                or (select relpersistence = 'p' from pg_class where oid = 'ledger_private_gaps'::regclass)
            then
                return query select * from ledger_private_gaps where book is not null;
            end if;
        end $body$
    $function$, current_schema);
    grant execute on function ledger_readable_gaps to public;
end $migration$;
