import { foldCase, formatLiteral, quoteIdentifier, quoteText } from '../../../common/sql/index.ts';
import { type Converter, converterFor, TOOL_HABITS, ValueRefusal } from '../values/index.ts';
import { type Column, readCatalog, type Table } from './catalog.ts';
import type { Choices } from './choices.ts';
import { comparisonOf } from './comparisons.ts';
import { Findings } from './findings.ts';
import { type Constraint, type Index, readConstraints, readIndexes } from './keys.ts';
import { readLeftBehind } from './left-behind.ts';
import { withDistinctNames } from './plan.ts';
import type { Snapshot } from './snapshot.ts';

const RANDOM_UUID =
  "lower(printf('%s-%s-4%.3s-%x%.3s-%s', hex(randomblob(4)), hex(randomblob(2)), hex(randomblob(2)), 8 + (random() & 3), hex(randomblob(2)), hex(randomblob(6))))";
/** The present time in each format of times. */
const NOW: Readonly<Record<string, string>> = {
  iso: "strftime('%Y-%m-%dT%H:%M:%fZ')",
  prisma: "strftime('%Y-%m-%dT%H:%M:%f+00:00')",
  typeorm: "strftime('%Y-%m-%d %H:%M:%f')",
  sequelize: "strftime('%Y-%m-%d %H:%M:%f +00:00')",
  ms: "CAST(round(unixepoch('subsec') * 1000) AS INTEGER)",
  seconds: 'unixepoch()',
};
const IS_NOW = /^(?:now\(\)|CURRENT_TIMESTAMP(?:\(\d\))?)$/;
const IS_RANDOM_UUID = /^(?:\w+\.)?(?:gen_random_uuid|uuid_generate_v4)\(\)$/;
/** A condition of a partial index that means the same in SQLite. */
const IS_PORTABLE = /^(?:[()]|(?:\w+|"[^"]+") IS (?:NOT )?NULL| AND | OR )*$/;
const IS_NEXT_VALUE = /^nextval\('(?:[^']|'')+'::regclass\)$/;
const NO_DECIMALS =
  'SQLite has no decimals. Choose with --store WHAT=real (sums are inexact), x100 (cents) or text (sorts as text)';

/** Returns a first migration with STRICT tables. What has no exact counterpart becomes a TODO comment, and a note. */
export async function baselineOf(
  snapshot: Snapshot,
  choices: Choices,
  notes: Findings,
): Promise<string> {
  const problems = new Findings();
  const tables = withDistinctNames(await readCatalog(snapshot, choices, problems, notes), problems);
  const baseline = new Baseline(snapshot, tables, choices, problems, notes);
  for (const table of tables) await baseline.addTable(table);
  problems.refuseAny();
  for (const { what, name } of await readLeftBehind(snapshot, tables)) baseline.todo(what, name);
  return `${baseline.lines.join('\n').trimEnd()}\n`;
}

class Baseline {
  readonly lines: string[] = [];
  readonly #snapshot: Snapshot;
  readonly #tables: readonly Table[];
  readonly #choices: Choices;
  readonly #problems: Findings;
  readonly #notes: Findings;
  /** The folded names of tables and indexes, which in SQLite share one namespace. */
  readonly #names: Set<string>;

  constructor(
    snapshot: Snapshot,
    tables: readonly Table[],
    choices: Choices,
    problems: Findings,
    notes: Findings,
  ) {
    this.#snapshot = snapshot;
    this.#tables = tables;
    this.#choices = choices;
    this.#problems = problems;
    this.#notes = notes;
    this.#names = new Set(tables.map(({ name }) => foldCase(name)));
  }

  todo(what: string, name: string, sql?: string | null): void {
    this.#notes.add(`TODO (${what})`, name);
    // A line break would end the comment.
    this.lines.push(
      `-- TODO ${what} ${name}${sql ? `: ${sql}` : ''}`.replace(/\s*[\r\n]\s*/g, ' '),
    );
  }

  async addTable(table: Table): Promise<void> {
    const counter = table.columns.find((column) => isCounter(table, column));
    if (table.parent !== null)
      this.todo('inheritance of', table.name, `INHERITS (${table.parent})`);
    const parts: string[] = [];
    for (const column of table.columns) parts.push(await this.#column(table, column));
    const hasKey = table.key.length > 0 && hasColumns(table, table.key);
    if (hasKey && counter === undefined) parts.push(`PRIMARY KEY (${list(table.key)})`);
    for (const constraint of await readConstraints(this.#snapshot, table)) {
      const { name, type, sql, understood } = constraint;
      const key = this.#foreignKey(table, constraint);
      if (key !== undefined) parts.push(key);
      const isKept = key !== undefined || (type === 'p' && hasKey) || type === 'u' || type === 'n';
      if (!isKept || sql !== understood) this.todo('constraint', name, sql);
    }
    this.lines.push(
      `CREATE TABLE ${quoteIdentifier(table.name)} (\n  ${parts.join(',\n  ')}\n) STRICT;`,
    );
    for (const index of await readIndexes(this.#snapshot, table)) this.#index(table, index);
    this.lines.push('');
  }

  async #column(table: Table, column: Column): Promise<string> {
    const { type, label } = column;
    const name = quoteIdentifier(column.name);
    const format = this.#formatOf(column);
    const declared = declaredType(column, format);
    const convert = converterFor(type, declared ?? 'TEXT', column.format, this.#choices, () => {});
    if (declared === undefined || typeof convert !== 'function') {
      const choice = typeof convert === 'function' ? NO_DECIMALS : convert.choice;
      this.#problems.add(choice, `${label} (${type.name})`);
      return name;
    }
    if (isCounter(table, column)) {
      if (column.isAlwaysIdentity) this.todo('identity', label, 'GENERATED ALWAYS');
      if (column.sequenceOptions !== null) this.todo('sequence of', label, column.sequenceOptions);
      if (column.default !== null && !IS_NEXT_VALUE.test(column.default))
        this.todo('default of', label, column.default);
      return `${name} INTEGER PRIMARY KEY AUTOINCREMENT`;
    }
    // An INTEGER PRIMARY KEY would make up a value for NULL, which PostgreSQL refuses.
    const parts = [name, declared === 'INTEGER' && isKey(table, column) ? 'INT' : declared];
    if (column.isRequired || type.isRequired) parts.push('NOT NULL');
    if (type.name === 'bpchar') parts.push('COLLATE RTRIM');
    if (type.name === 'uuid') parts.push('COLLATE NOCASE');
    const comparison = comparisonOf(column);
    if (comparison !== undefined) this.todo('comparison of', label, comparison);
    if (type.name === 'enum[]') this.todo('allowed values of', label, column.sqlType);
    const value = await this.#defaultOf(column, format, convert);
    if (value !== undefined) parts.push(`DEFAULT ${value}`);
    for (const check of checksOf(column, name)) parts.push(`CHECK (${check})`);
    return parts.join(' ');
  }

  /** Returns the user's format, or for times that of the tool. */
  #formatOf({ format, type }: Column): string | undefined {
    const isTime = type.kind === 'instant' || type.kind === 'local';
    return format ?? (isTime ? TOOL_HABITS[this.#choices.tool].times : undefined);
  }

  async #defaultOf(
    column: Column,
    format: string | undefined,
    convert: Converter,
  ): Promise<string | undefined> {
    const { label, type, sequence, default: sql } = column;
    if (column.isGenerated) this.todo('generated column', label, sql);
    else if (sequence !== null) this.todo('sequence of', label, sql ?? sequence);
    if (column.isGenerated || sequence !== null || sql === null) return undefined;
    if (IS_RANDOM_UUID.test(sql)) return `(${RANDOM_UUID})`;
    const isTime = type.kind === 'instant' || type.kind === 'local';
    if (isTime && IS_NOW.test(sql) && format !== undefined && format in NOW)
      return `(${NOW[format]})`;
    const constant = column.hasConstantDefault ? await this.#constant(column, convert) : undefined;
    if (constant === undefined) this.todo('default of', label, sql);
    return constant;
  }

  /** Converts a constant default like a value of the column. Returns undefined if SQLite cannot store it. */
  async #constant(column: Column, convert: Converter): Promise<string | undefined> {
    let literal: string | undefined;
    const value = column.printed(`((${column.default})::${column.sqlType})`);
    await this.#snapshot.scan(`select ${value}`, ([text]) => {
      try {
        literal = formatLiteral(text === null ? null : convert(text));
      } catch (error) {
        if (!(error instanceof ValueRefusal)) throw error;
      }
    });
    return literal;
  }

  #foreignKey(table: Table, key: Constraint): string | undefined {
    const parent = this.#tables.find(({ oid }) => oid === key.parent);
    // An unknown clause, such as NOT ENFORCED, may turn a key off. DEFERRABLE only allows what SQLite has no statement for.
    if (parent === undefined || key.sql.replace(/ DEFERRABLE$/, '') !== key.understood)
      return undefined;
    if (!hasColumns(table, key.columns) || !hasColumns(parent, key.parentColumns)) return undefined;
    return [
      `FOREIGN KEY (${list(key.columns)})`,
      `REFERENCES ${quoteIdentifier(parent.name)} (${list(key.parentColumns)})${key.actions}`,
      ...(key.isDeferred ? ['DEFERRABLE INITIALLY DEFERRED'] : []),
    ].join(' ');
  }

  #index(table: Table, index: Index): void {
    const { columns, condition, isUnique } = index;
    // A condition might name an omitted column.
    const isComplete = table.columns.length === table.names.length;
    const isPortable = condition === null || (IS_PORTABLE.test(condition) && isComplete);
    if (!index.isPlain || !isPortable || !hasColumns(table, columns)) {
      this.todo(isUnique ? 'UNIQUE index' : 'index', index.name, index.sql);
      return;
    }
    // Other clauses, such as a collation, only make more values equal. So the index below refuses no row that this one accepts.
    if (!index.hasConstraint && !index.sql.endsWith(index.understood))
      this.todo('options of the index', index.name, index.sql);
    let { name } = index;
    for (let i = 2; this.#names.has(foldCase(name)); i++) name = `${index.name}_${i}`;
    this.#names.add(foldCase(name));
    const terms = columns.map(
      (each, i) => quoteIdentifier(each) + (index.descending[i] ? ' DESC' : ''),
    );
    const create = `CREATE ${isUnique ? 'UNIQUE ' : ''}INDEX ${quoteIdentifier(name)}`;
    const where = condition === null ? '' : ` WHERE ${condition}`;
    this.lines.push(`${create} ON ${quoteIdentifier(table.name)} (${terms.join(', ')})${where};`);
  }
}

/** Returns undefined for decimals, unless the user has chosen how to store them. */
function declaredType({ type }: Column, format: string | undefined): string | undefined {
  if (format !== undefined) {
    if (/^(?:ms|seconds|x10*)$/.test(format)) return 'INTEGER';
    return format === 'real' || format === 'rounded' ? 'REAL' : 'TEXT';
  }
  if (type.kind === 'decimal') return type.scale === 0 ? 'INTEGER' : undefined;
  if (type.kind === 'integer' || type.kind === 'boolean') return 'INTEGER';
  if (type.kind === 'float') return 'REAL';
  return type.kind === 'bytes' ? 'BLOB' : 'TEXT';
}

function checksOf({ type, format }: Column, name: string): string[] {
  if (type.labels !== undefined) return [`${name} IN (${type.labels.map(quoteText).join(', ')})`];
  if (type.length !== undefined) return [`length(${name}) <= ${type.length}`];
  if (format === 'text' || format === 'commas') return [];
  if (type.kind === 'boolean') return [`${name} IN (0, 1)`];
  return type.kind === 'json' || type.kind === 'array' ? [`json_valid(${name})`] : [];
}

function isKey({ key }: Table, { name }: Column): boolean {
  return key.length === 1 && key[0] === name;
}

function isCounter(table: Table, column: Column): boolean {
  const { type, format, sequence } = column;
  return (
    isKey(table, column) && sequence !== null && type.kind === 'integer' && format === undefined
  );
}

function hasColumns({ columns }: Table, names: readonly string[]): boolean {
  return names.every((name) => columns.some((column) => column.name === name));
}

function list(names: readonly string[]): string {
  return names.map(quoteIdentifier).join(', ');
}
