import { QuorateError } from '../../../../common/base/index.ts';
import { defaultRemedy, type WrongDefault } from '../../../../common/migration-rules/index.ts';
import { foldCase, quoteIdentifier, quoteText } from '../../../../common/sql/index.ts';
import { callsTimestamp, type InternalSql, orSqlError } from '../../../engine/index.ts';
import type { Catalog, Column } from '../catalog.ts';
import type { RunningMigration } from '../context.ts';
import { defaultClause } from '../judgement/default-values.ts';
import { scratchPages, withScratch } from '../schema-copy.ts';
import type { MigrationCheck } from './check.ts';

const JSON_TYPES: ReadonlySet<string> = new Set(['json', 'jsonb']);
/** Makes `json_valid` accept strict JSON, and SQLite's binary form of it. */
const TEXT_OR_BINARY = 9;

/** A column whose default the migration has given to it. */
interface NewDefault {
  /** As it is written. */
  readonly table: string;
  readonly column: Column;
  readonly fallback: string;
  /** Whether the table has existed without the column, so that its rows get the default. */
  readonly isAdded: boolean;
}

/** Throws MIGRATION_FAILED if existing rows have got the default of a new JSON column, and that is not the JSON that it spells. */
export function wrongDefaultsInRows(migration: RunningMigration): MigrationCheck | undefined {
  const { sql, name, options, context } = migration;
  if (options.lenient) return undefined;
  return {
    check(after) {
      for (const each of newDefaults(migration, after)) {
        const wrong = each.isAdded ? wrongJson(sql, each) : undefined;
        if (wrong === undefined || !isInRows(sql, wrong)) continue;
        // The rows of such a database are the history's own seeds.
        if (context.store.isBeingBuiltWith(name)) return;
        const why = `${name}: ${wrong.why}, and the existing rows would get that value: ${defaultRemedy(wrong)}`;
        throw new QuorateError('MIGRATION_FAILED', why);
      }
    },
  };
}

/** Returns the defaults that a migration has set, and that cannot be right for their type. */
export function wrongDefaults(migration: RunningMigration, after: Catalog): WrongDefault[] {
  const { sql } = migration;
  return newDefaults(migration, after).flatMap(
    (each) => wrongJson(sql, each) ?? timestampInInteger(sql, each) ?? [],
  );
}

/** Reads only the tables that the migration names and has changed. */
function newDefaults({ script, before, tracker }: RunningMigration, after: Catalog): NewDefault[] {
  return [...(script?.names ?? after.userTables.keys())].flatMap((name) => {
    const object = after.userTables.get(name);
    if (object === undefined || object.definition === before.userTables.get(name)?.definition)
      return [];
    const origin = tracker.named(name)?.origin;
    const old = before.tables.get(foldCase(origin?.name ?? name))?.columns;
    const formerNames = new Map(origin?.columns?.entries().map(([from, to]) => [to, from]));
    return [...(after.tables.get(name)?.columns.values() ?? [])].flatMap((column) => {
      const { written, type, fallback } = column;
      const was = old?.get(foldCase(formerNames.get(written) ?? written));
      if (fallback === undefined || (was?.fallback === fallback && was.type === type)) return [];
      const isAdded = old !== undefined && was === undefined;
      return { table: object.written, column, fallback, isAdded };
    });
  });
}

function wrongJson(sql: InternalSql, found: NewDefault): WrongDefault | undefined {
  const { table, column, fallback } = found;
  if (!JSON_TYPES.has(column.type)) return undefined;
  const result = evaluate(sql, found);
  if (result === undefined || result.type === 'null') return undefined;
  const { value, isJson, spellsJson } = result;
  // Prisma leaves out the quotes, so SQLite reads an array as a name in brackets. Of ["user"], it stores the JSON string "user".
  const losesBrackets = spellsJson && fallback.startsWith('[');
  if (isJson && !losesBrackets) return undefined;
  const label = `the default ${fallback} of the ${column.type.toUpperCase()} column ${table}.${column.written}`;
  return {
    kind: 'json',
    table,
    column: column.written,
    value,
    why: `${label} gives ${value}, which is not ${isJson ? 'an array' : 'JSON'}`,
    correction: spellsJson ? quoteText(fallback) : undefined,
  };
}

function timestampInInteger(sql: InternalSql, found: NewDefault): WrongDefault | undefined {
  const { table, column, fallback } = found;
  if (column.type !== 'integer' || !callsTimestamp(fallback)) return undefined;
  const result = evaluate(sql, found);
  if (result?.type !== 'text') return undefined;
  const label = `the default ${fallback} of the INTEGER column ${table}.${column.written}`;
  return {
    kind: 'time',
    table,
    column: column.written,
    value: result.value,
    why: `${label} stores text, which compares as later than every number`,
  };
}

interface DefaultValue {
  /** As an SQL literal. */
  readonly value: string;
  /** The result of `typeof`. */
  readonly type: string;
  readonly isJson: boolean;
  /** Whether the default's SQL is itself JSON. */
  readonly spellsJson: boolean;
}

/**
 * Returns what SQLite stores for a default; undefined if it fails. It uses a database of its own, since rolling back a
 * CREATE would make the connection read its whole schema again.
 */
function evaluate(
  { connection }: InternalSql,
  { column, fallback }: NewDefault,
): DefaultValue | undefined {
  const row = withScratch(connection, scratchPages(connection), (scratch) =>
    orSqlError(() => {
      const create = `create table probe (value ${column.type} ${defaultClause(fallback)})`;
      scratch.connection.execute(create, 'names-and-texts');
      scratch.connection.execute('insert into probe default values');
      return scratch.first`select quote(value), typeof(value), json_valid(value, ${TEXT_OR_BINARY}), json_valid(${fallback}) from probe`;
    }),
  );
  if (!Array.isArray(row)) return undefined;
  const [value, type, isJson, spellsJson] = row.map(String);
  return { value, type, isJson: isJson === '1', spellsJson: spellsJson === '1' };
}

/** The first row decides, unless the migration has itself replaced the default in the rows. */
function isInRows(sql: InternalSql, { table, column, value }: WrongDefault): boolean {
  return sql.has(
    `select 1 from main.${quoteIdentifier(table)} where ${quoteIdentifier(column)} = ${value} limit 1`,
  );
}
