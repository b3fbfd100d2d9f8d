import { IS_OWN, type Table } from './catalog.ts';
import type { Snapshot } from './snapshot.ts';

/** `$1` lists the imported tables. */
const OBJECTS = `
  select case relkind when 'f' then 'foreign table' when 'm' then 'materialized view' else 'view' end as what, relname::text as name
    from pg_class as c join pg_namespace as n on n.oid = relnamespace
    where relkind in ('v', 'm', 'f') and not relispartition and ${IS_OWN}
  union select 'trigger', tgname || ' on ' || relname
    from pg_trigger join pg_class as c on c.oid = tgrelid where not tgisinternal and c.oid = any($1)
  union select 'rule', rulename || ' on ' || relname
    from pg_rewrite join pg_class as c on c.oid = ev_class where c.oid = any($1)
  union select 'policy', polname || ' on ' || relname
    from pg_policy join pg_class as c on c.oid = polrelid where c.oid = any($1)
  union select 'function', proname::text
    from pg_proc as c join pg_namespace as n on n.oid = pronamespace where ${IS_OWN}
  union select 'check of a domain', conname::text
    from pg_constraint join pg_type as c on c.oid = contypid join pg_namespace as n on n.oid = typnamespace
    where contype = 'c' and ${IS_OWN}
  union select 'constraint of one partition', conname::text
    from pg_constraint join pg_class as c on c.oid = conrelid
    where relispartition and conparentid = 0 and conislocal and contype <> 'n' and pg_partition_root(c.oid) = any($1)
  union select 'sequence', relname::text
    from pg_class as c join pg_namespace as n on n.oid = relnamespace
    where relkind = 'S' and ${IS_OWN} and not exists (
      select from pg_depend where objid = c.oid and deptype in ('a', 'i') or refobjid = c.oid and classid = 'pg_attrdef'::regclass)
  union select 'large objects', count(*)::text from pg_largeobject_metadata having count(*) > 0
  order by 1, 2`;

export interface LeftBehind {
  readonly what: string;
  readonly name: string;
}

/** Returns the objects of PostgreSQL that neither an import nor a first migration takes along. */
export function readLeftBehind(
  snapshot: Snapshot,
  tables: readonly Table[],
): Promise<LeftBehind[]> {
  return snapshot.rows(
    OBJECTS,
    tables.map(({ oid }) => oid),
  );
}
