import {
  ignoreFailure,
  listOf,
  objectOf,
  optional,
  QuorateError,
  readJson,
  type Shape,
  text,
} from '../../../../common/base/index.ts';
import {
  CHANGE_PREFIX,
  type ColumnChange,
  changeObjectName,
  parseColumnChange,
} from '../../../../common/migration-rules/index.ts';
import {
  foldCase,
  INSERT_PROBE,
  insertProbeName,
  quoteIdentifier,
  quoteText,
  wordsOf,
} from '../../../../common/sql/index.ts';
import type { InternalSql } from '../../../engine/index.ts';

/** What the first step of a column change stores for the later ones. */
export interface ChangeRecord {
  readonly namespace: string;
  /** Name of the first step. The other two add `.fill` and `.drop`. */
  readonly migration: string;
  readonly line: string;
  /** The default value of each new column as an SQL literal, in the order of the line. */
  readonly defaults: readonly string[];
  /** The same for the old columns. Undefined if the change was begun before its view had `WRITER_COLUMNS`. */
  readonly oldDefaults: readonly string[] | undefined;
  /** The old and new NOT NULL columns without a default. Each release omits some of them from its INSERTs. */
  readonly required: readonly string[];
}

const RECORD: Shape<ChangeRecord> = objectOf({
  namespace: text(),
  migration: text(),
  line: text(),
  defaults: listOf(text()),
  oldDefaults: optional(listOf(text())),
  required: listOf(text()),
});

/**
 * A column change that has begun and has not dropped its old columns yet. Its record is a view in the schema, so it is
 * copied by dumps and backups together with the triggers that depend on it.
 */
export interface OpenChange extends ColumnChange, ChangeRecord {
  /** True until the existing rows are filled. Only the old columns can be written meanwhile. */
  readonly isFilling: boolean;
  /** True if the change was begun before its view had the columns of `probeSql`. */
  readonly lacksProbes?: boolean;
}

/**
 * The columns of a change's view that tell its triggers who is writing. Each is 1, but reads as NULL for one kind of
 * caller (`Naming.nullColumns`): a release that does not know the change, or a caller that declares no migrations. So
 * the newer release, a migration and plain SQLite are all the same writer.
 */
export const WRITER_COLUMNS = { older: 'is_newer', undeclared: 'is_declared' } as const;

/** Returns the column of a change's view that is NULL in an INSERT which names one of `columns`: the old or the new ones. */
export function probeSql({ table }: ColumnChange, columns: readonly string[]): string {
  return quoteIdentifier(insertProbeName(table, columns));
}

/** Like `changeObjectName`, in quotes. */
export function objectSql(change: ColumnChange, suffix?: string): string {
  return quoteIdentifier(changeObjectName(change, suffix));
}

/** Returns the names of the old and the new columns, each once. */
export function changedColumns({ kind, old, fresh }: ColumnChange): readonly string[] {
  return kind === 'require' ? old : [...old, ...fresh.map(({ name }) => name)];
}

/** Returns the SQL expression from which the line computes a column, in parentheses. */
export function expressionOf({ values }: ColumnChange, column: string): string {
  return `(${values.get(foldCase(column))})`;
}

/** Returns the statement that stores the record of a change. */
export function recordSql(change: ColumnChange, record: ChangeRecord): string {
  const sides = change.kind === 'replace' ? [change.old, change.fresh.map(({ name }) => name)] : [];
  const probes = sides.map((columns) => probeSql(change, columns));
  const flags = [...Object.values(WRITER_COLUMNS), ...probes].map((column) => `1 as ${column}`);
  return `create view ${objectSql(change)} as select ${quoteText(JSON.stringify(record))} as record, ${flags.join(', ')}`;
}

/** Returns the column changes that are open in a database, in a fixed order. */
export function openChanges(sql: InternalSql): readonly OpenChange[] {
  // The fence also runs this on the connections of short reads, which do not allow GLOB.
  const views = sql.texts`select sql from sqlite_schema
    where type = 'view' and substr(name, 1, ${CHANGE_PREFIX.length}) = ${CHANGE_PREFIX} order by name`;
  return views.flatMap(([definition]) => {
    const change = changeIn(definition);
    if (change === undefined) return [];
    const isFilling = sql.has`select 1 from sqlite_schema where name = ${changeObjectName(change, 'stale')}`;
    return { ...change, isFilling, lacksProbes: !definition.includes(INSERT_PROBE) };
  });
}

/**
 * Reads the record from the definition of a view; undefined = an application has made this view. The view is not run,
 * because the fence looks for open changes before it lets any request in.
 */
function changeIn(definition: string): (ColumnChange & ChangeRecord) | undefined {
  const json = wordsOf(definition).find(({ kind }) => kind === 'text')?.written ?? '';
  try {
    const record = readJson(json, RECORD, (why) => new QuorateError('BAD_MIGRATIONS', why));
    return { ...parseColumnChange(record.migration, record.line), ...record };
  } catch (error) {
    ignoreFailure(error);
    return undefined;
  }
}
