import type { Table } from './catalog.ts';
import type { Snapshot } from './snapshot.ts';

/** PostgreSQL's own objects have lower OIDs. */
const FIRST_USER_OID = 16_384;

/**
 * `$1` lists the imported tables. This starts from all objects that depend on anything, if only on a schema, and takes away
 * those that are dealt with elsewhere. So it also names kinds of objects that we do not know.
 * A part of an extension, an operator family or another object is not named on its own, nor a partition's copy of an index.
 */
const OBJECTS = `
  with object as (
    select classid, objid, min(refobjid) filter (where deptype = 'a' and refclassid = 'pg_class'::regclass) as owner
    from pg_depend where objid >= ${FIRST_USER_OID} group by 1, 2 having not bool_or(deptype in ('e', 'i', 'P'))
  ), remaining as materialized (
    select classid, objid from object
    where (owner is null or coalesce(pg_partition_root(owner), owner) = any($1)) and not case classid
      when 'pg_namespace'::regclass then true
      when 'pg_attrdef'::regclass then true
      when 'pg_amop'::regclass then true
      when 'pg_amproc'::regclass then true
      when 'pg_type'::regclass then (select typtype in ('d', 'e') from pg_type where oid = objid)
      when 'pg_constraint'::regclass then (
        select conrelid = any($1) or not conislocal or contypid <> 0 and contype = 'n' from pg_constraint where oid = objid)
      when 'pg_class'::regclass then (
        select relkind in ('r', 'p') or relispartition or coalesce(owner = any($1), false) or relkind = 'S' and exists (
          select from pg_depend as d where d.refobjid = c.oid and d.classid = 'pg_attrdef'::regclass)
        from pg_class as c where oid = objid)
      else false end
  )
  select type as what, identity as name from remaining, pg_identify_object(classid, objid, 0)
    where identity is not null and coalesce(schema, '') !~ '^pg_'
  union select 'extension', quote_ident(extname) from pg_extension where oid >= ${FIRST_USER_OID}
  union select 'row-level security', oid::regclass::text from pg_class where oid = any($1) and relrowsecurity
  union select 'privileges', count(*) || ' of the tables' from pg_class where oid = any($1) and relacl is not null having count(*) > 0
  union select 'comments', count(*)::text from pg_description
    where classoid = 'pg_class'::regclass and objoid = any($1) having count(*) > 0
  union select 'collation of the database', coalesce(to_jsonb(d) ->> 'datlocale', to_jsonb(d) ->> 'daticulocale', datcollate)
    from pg_database as d where datname = current_database() and 'a'::text < 'B'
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
