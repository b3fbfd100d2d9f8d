import { LIMITS } from '../../../common/base/index.ts';
import { quoteIdentifier } from '../../../common/sql/index.ts';
import type { Format } from '../values/index.ts';
import type { Choices } from './choices.ts';
import { type ColumnType, readTypes } from './column-types.ts';
import type { Findings } from './findings.ts';
import { type Family, Inheritance } from './inheritance.ts';
import type { Server, Snapshot } from './snapshot.ts';

/** Each tool keeps its own history in Quorate, and that describes other migrations. */
const HISTORY =
  /^(?:_prisma_migrations|__drizzle_migrations|SequelizeMeta|(?:knex_migrations|kysely_migration)(?:_lock)?|typeorm_metadata)$/;
/** The columns of TypeORM's history, whose name `migrations` an application may use too. */
const TYPEORM_HISTORY = 'id timestamp name';

/** Whether the object `c` in the schema `n` is the application's, and not of PostgreSQL or of an extension. */
const IS_OWN = `n.nspname !~ '^pg_|^information_schema$'
  and not exists (select from pg_depend where objid = c.oid and classid = c.tableoid and deptype = 'e')`;

/** Partitions are read through their parent. */
const TABLES = `
  select c.oid, nspname as schema, relname as name,
    (select inhparent::regclass::text from pg_inherits where inhrelid = c.oid and inhseqno = 1) as parent,
    array(select attname::text from pg_attribute where attrelid = c.oid and attnum > 0 and not attisdropped order by attnum) as names,
    coalesce((select ${columnNames('conrelid', 'conkey')} from pg_constraint where conrelid = c.oid and contype = 'p'), '{}') as key
  from pg_class as c join pg_namespace as n on n.oid = relnamespace
  where relkind in ('r', 'p') and not relispartition and ${IS_OWN} order by nspname <> 'public', 2, 3`;

/** `pg_get_serial_sequence` misses a sequence that a default names and that no column owns. */
const COLUMNS = `
  select attname as name, atttypid as oid, atttypmod as modifier, format_type(atttypid, atttypmod) as "sqlType",
    attnotnull as "isRequired", attidentity = 'a' as "isAlwaysIdentity",
    (select quote_ident(collname) from pg_collation as l
      where l.oid = attcollation and collname not in ('default', 'C', 'POSIX', 'ucs_basic')) as collation,
    attgenerated <> '' as "isGenerated", pg_get_expr(coalesce(adbin, typdefaultbin), attrelid) as default,
    coalesce(adbin, typdefaultbin)::text !~ '{(?!CONST|RELABELTYPE|COERCETODOMAIN|ARRAYEXPR|ARRAYCOERCEEXPR|CASETESTEXPR|FUNCEXPR [^{]*funcformat [12])' as "hasConstantDefault",
    sequence::text, nullif(concat_ws(', ',
      'INCREMENT BY ' || nullif(seqincrement, 1), 'MINVALUE ' || nullif(seqmin, 1), 'START WITH ' || nullif(seqstart, 1),
      case when seqmax not in (32767, 2147483647, 9223372036854775807) then 'MAXVALUE ' || seqmax end,
      case when seqcycle then 'CYCLE' end,
      (select 'shared by ' || count(*) || ' columns' from pg_depend join pg_attrdef as o on o.oid = objid and o.tableoid = classid
        where refclassid = 'pg_class'::regclass and refobjid = seqrelid
          and not exists (select from pg_inherits where inhrelid = o.adrelid) having count(*) > 1)
    ), '') as "sequenceOptions"
  from pg_attribute join pg_type as t on t.oid = atttypid left join pg_attrdef as d on adrelid = attrelid and adnum = attnum
    cross join coalesce(
      (select refobjid::regclass from pg_depend join pg_class as s on s.oid = refobjid
        where classid = 'pg_attrdef'::regclass and objid = d.oid and refclassid = s.tableoid and relkind = 'S' limit 1),
      pg_get_serial_sequence(attrelid::regclass::text, attname)::regclass
    ) as sequence
    left join pg_sequence on seqrelid = sequence
  where attrelid = $1 and attnum > 0 and not attisdropped order by attnum`;

interface TableRow {
  readonly oid: number;
  readonly schema: string;
  readonly name: string;
  /** The first table that it inherits from. */
  readonly parent: string | null;
  /** The names of all columns, also of omitted ones. */
  readonly names: readonly string[];
  /** The columns of the primary key. */
  readonly key: readonly string[];
}

interface ColumnRow {
  readonly name: string;
  readonly oid: number;
  readonly modifier: number;
  readonly sqlType: string;
  readonly isRequired: boolean;
  readonly isAlwaysIdentity: boolean;
  /** The column's own collation, unless that compares bytes. */
  readonly collation: string | null;
  readonly isGenerated: boolean;
  /** The SQL of the default, or of a generated column. */
  readonly default: string | null;
  readonly hasConstantDefault: boolean | null;
  /** The quoted name of the sequence that fills the column. */
  readonly sequence: string | null;
  /** How that sequence differs from a counter of this column that goes 1, 2, 3. */
  readonly sequenceOptions: string | null;
}

export interface Column extends ColumnRow {
  readonly type: ColumnType;
  /** `table.column`, as options and messages name it. */
  readonly label: string;
  /** The user's choice with --store. */
  readonly format: Format | undefined;
  /** Returns the SQL that prints a value of this column as the conversion expects it. */
  printed(value: string): string;
}

export interface Table extends TableRow, Family {
  readonly columns: readonly Column[];
}

/** Returns SQL for an array with the names of a table's columns, given an array of their numbers. `item` may use `place`, from 1. */
export function columnNames(table: string, numbers: string, item = 'attname::text'): string {
  return `array(select ${item} from unnest(${numbers}) with ordinality as k(number, place)
    join pg_attribute on attrelid = ${table} and attnum = number order by place)`;
}

/** Returns what follows FROM to get the rows of a plain SELECT, except for those that go into other tables. */
export function fromClause(table: Table): string {
  const { importedApart } = table;
  const filter = importedApart.length === 0 ? '' : ` where tableoid <> all('{${importedApart}}')`;
  return qualifiedName(table) + filter;
}

function qualifiedName({ schema, name }: TableRow): string {
  return `${quoteIdentifier(schema)}.${quoteIdentifier(name)}`;
}

/** Takes the snapshot, and returns the tables and columns that the user has not omitted. */
export async function readCatalog(
  snapshot: Snapshot,
  choices: Choices,
  problems: Findings,
  notes: Findings,
): Promise<Table[]> {
  const isWanted = ({ schema, name }: TableRow): boolean =>
    !choices.omits(name, `${schema}.${name}`, `${schema}.*`);
  const isHistory = ({ name, names }: TableRow): boolean =>
    HISTORY.test(name) ||
    (choices.tool === 'typeorm' && name === 'migrations' && names.join(' ') === TYPEORM_HISTORY);
  const lock = async (rows: readonly TableRow[]): Promise<TableRow[]> => {
    const wanted = rows.filter((row) => isWanted(row) && !isHistory(row));
    if (wanted.length > 0)
      await snapshot.rows(`lock ${wanted.map(qualifiedName).join(', ')} in access share mode`);
    return wanted;
  };
  // TRUNCATE and ALTER TABLE ignore snapshots, so the tables are locked before the snapshot is taken.
  const earlier = await snapshot.rows<TableRow>(TABLES);
  const server = await snapshot.begin();
  await lock(earlier);
  const all = await snapshot.rows<TableRow>(TABLES);
  for (const { name } of all.filter(isHistory)) notes.add('not copied (migration history)', name);

  const describe = await readTypes(snapshot);
  const tables: Omit<Table, keyof Family>[] = [];
  for (const table of await lock(all)) {
    const columns: Column[] = [];
    for (const row of await snapshot.rows<ColumnRow>(COLUMNS, table.oid)) {
      const label = `${table.name}.${row.name}`;
      const names = [`${table.schema}.${label}`, label];
      const type = describe(row.oid, row.modifier);
      const format = choices.formatOf(...names, ...type.names);
      if (choices.omits(...names)) continue;
      const choice = prismaChoice(type, server, choices);
      if (choice !== undefined) problems.add(choice, label);
      columns.push({ ...row, type, label, format, printed: printerOf(type, choices) });
    }
    if (columns.length > 0) tables.push({ ...table, columns });
  }
  choices.reportUnused(problems);
  if (all.length === 0) problems.add('this database has no tables', 'PostgreSQL');
  const inheritance = await Inheritance.read(snapshot);
  const imported = new Set(tables.map(({ oid }) => oid));
  const omitted = new Set(all.map(({ oid }) => oid)).difference(imported);
  return tables.map((table) => {
    const family = inheritance.familyOf(table.oid, imported);
    if (family.parts.some((oid) => omitted.has(oid)))
      notes.add('also gets the rows of the inheriting tables that were left out', table.name);
    return { ...table, ...family };
  });
}

/** Prisma 7's adapter writes and reads `timestamptz` as the session's wall clock, and calls that UTC. Prisma 6 did not. */
function prismaChoice(
  { kind }: ColumnType,
  { zone, isUtc }: Server,
  { tool, timeZone }: Choices,
): string | undefined {
  if (tool !== 'prisma' || kind !== 'instant' || isUtc || timeZone !== undefined) return undefined;
  return `the server's time zone is ${zone}, so Prisma 7 shows these times shifted. Pass --time-zone${zone.startsWith('-') ? '=' : ' '}${zone} to keep the times that it shows, or --time-zone UTC for those that psql and Prisma 6 show`;
}

function printerOf({ kind, name }: ColumnType, { tool, timeZone }: Choices): Column['printed'] {
  if (name === 'money') return (value) => `${value}::numeric`;
  if (name === 'money[]') return (value) => `${value}::numeric[]`;
  // SQLite refuses what is left of a value that is too large, whose digits might not even fit into a string.
  if (name === 'bytea') return (value) => `substr(${value}, 1, ${LIMITS.valueBytes + 1})`;
  if (tool !== 'prisma' || kind !== 'instant') return (value) => value;
  // The zone has passed `parseTimeZone`, so it has no quote. As a string, PostgreSQL would take +02:00 for two hours west.
  const zone = `${/^[+-]/.test(timeZone ?? '') ? 'interval ' : ''}'${timeZone ?? 'UTC'}'`;
  return (value) => `${value} at time zone ${zone}`;
}
