import { QuorateError, refuseUnknownOptions } from '../common/base/index.ts';
import { REBUILT_SUFFIX } from '../common/migration-rules/index.ts';
import {
  find,
  findOutside,
  isAt,
  partsIn,
  quoteIdentifier,
  quoteText,
  sameName,
  splitStatements,
  wordsOf,
} from '../common/sql/index.ts';
import { checkArguments, checkedEntry } from './check-definition.ts';
import { type SqlStep, STEP_OPTIONS, type StepOptions } from './steps.ts';

/** How to rebuild a table. */
export interface RebuildOptions extends StepOptions {
  /** Name of the table to rebuild. */
  readonly table: string;
  /** The complete `create table` of the new shape, with the table's own name. */
  readonly create: string;
  /**
   * Values of the new table's columns, as expressions over the old columns. A column not listed here is copied from the
   * old column of the same name. `null`: the column gets its default.
   */
  readonly copy?: Readonly<Record<string, string | null>> | undefined;
  /** Names of indexes and triggers to drop for good. The table's other indexes and triggers are recreated. */
  readonly drops?: readonly string[] | undefined;
  /** Further statements at the end, for example `create index`. */
  readonly indexes?: readonly string[] | undefined;
}

const REBUILD_OPTIONS = ['table', 'create', 'copy', 'drops', 'indexes', ...STEP_OPTIONS];
const CONSTRAINTS = ['constraint', 'primary', 'unique', 'check', 'foreign'];

/**
 * Rebuilds a table, for changes that ALTER TABLE cannot make: foreign keys off, new table, copy, drop, rename. Keeps
 * rowids, references, indexes, triggers, views and AUTOINCREMENT counters. Rolls back if rows are lost, unless `mayLoseRows`
 * names the table. Throws BAD_MIGRATIONS when `create` is not a plain `create table` of this table.
 * @example
 * rebuildTable('0015_not_null', { table: 'orders', copy: { qty: 'coalesce(qty, 1)' },
 *   create: 'create table orders (id integer primary key, qty integer not null)' })
 */
export function rebuildTable(name: string, options: RebuildOptions): SqlStep {
  checkArguments('rebuildTable', options, name);
  refuseUnknownOptions('rebuildTable()', options, REBUILD_OPTIONS);
  const { table, create, copy = {}, drops = [], indexes = [], ...step } = options;
  const shape = shapeOf(name, table, create);
  for (const column of Object.keys(copy)) {
    if (shape.columns.some((each) => sameName(each, column))) continue;
    throw bad(name, `the option "copy" names ${column}, which is not a column of the new table`);
  }
  const expressions = shape.columns.map((column) => {
    const own = Object.keys(copy).find((each) => sameName(each, column));
    // Prefix the column with its table, because SQLite silently reads a bare "x" as a string if there is no column x.
    const from = `${quoteIdentifier(table)}.${quoteIdentifier(column)}`;
    return { column, expression: own === undefined ? from : (copy[own] ?? null) };
  });
  const copied = expressions.filter(({ expression }) => expression !== null);
  if (copied.length === 0) throw bad(name, 'no column would be copied from the old table');
  const old = quoteIdentifier(table);
  const fresh = quoteIdentifier(`${table}${REBUILT_SUFFIX}`);
  const statements = [
    'pragma foreign_keys = off',
    'pragma legacy_alter_table = on',
    ...drops.map((each) => `drop index if exists ${quoteIdentifier(each)}`),
    ...drops.map((each) => `drop trigger if exists ${quoteIdentifier(each)}`),
    `create table ${fresh}${shape.definition}`,
    // The leader adds the rowids to this statement (`keepingRowids`).
    `insert into ${fresh} (${copied.map(({ column }) => quoteIdentifier(column)).join(', ')})
  select ${copied.map(({ expression }) => expression).join(', ')} from ${old}`,
    ...(shape.autoincrement ? sequenceOf(table) : []),
    `drop table ${old}`,
    `alter table ${fresh} rename to ${quoteIdentifier(shape.name)}`,
    ...indexes.map(trimmed),
  ];
  return checkedEntry({
    step: 'sql',
    name,
    ...step,
    sql: `-- quorate: recreate = ${table}\n${statements.join(';\n')};\n`,
  });
}

/** Keeps the AUTOINCREMENT counter, so that no id is given twice. */
function sequenceOf(table: string): string[] {
  const [old, fresh] = [quoteText(table), quoteText(`${table}${REBUILT_SUFFIX}`)];
  return [
    `delete from sqlite_sequence where name = ${fresh} and exists (select 1 from sqlite_sequence where name = ${old} collate nocase)`,
    `insert into sqlite_sequence (name, seq) select ${fresh}, seq from sqlite_sequence where name = ${old} collate nocase`,
  ];
}

interface Shape {
  /** Name of the table as the `create` statement spells it. */
  readonly name: string;
  /** The text after the table's name. */
  readonly definition: string;
  /** Names of the columns that an INSERT can set, which excludes generated columns. */
  readonly columns: readonly string[];
  readonly autoincrement: boolean;
}

function shapeOf(name: string, table: string, create: string): Shape {
  const [only, ...more] = splitStatements(create);
  if (only === undefined || more.length > 0)
    throw bad(name, 'the option "create" must be a single statement');
  const statement = trimmed(only);
  const words = wordsOf(statement);
  const at = isAt(words, 2, 'if', 'not', 'exists') ? 5 : 2;
  const named = words[at];
  if (!isAt(words, 0, 'create', 'table') || named === undefined) {
    throw bad(name, 'the option "create" must start with CREATE TABLE');
  }
  if (!sameName(named.written, table) || !isAt(words, at + 1, '(')) {
    throw bad(
      name,
      `the option "create" must create the table ${table}, with its columns in parentheses`,
    );
  }
  // Generated columns cannot be written.
  const columns = partsIn(words, at + 1).filter((part) => {
    const isConstraint = CONSTRAINTS.some((word) => isAt(part, 0, word));
    return !isConstraint && !isAt(part, findOutside(part, ['as']) + 1, '(');
  });
  return {
    name: named.written,
    definition: statement.slice(named.end),
    columns: columns.map(([column]) => column?.written ?? ''),
    autoincrement: find(words, ['autoincrement']) >= 0,
  };
}

function trimmed(statement: string): string {
  return statement.trim().replace(/;\s*$/, '');
}

function bad(name: string, what: string): QuorateError {
  return new QuorateError('BAD_MIGRATIONS', `${name} cannot rebuild its table: ${what}`);
}
