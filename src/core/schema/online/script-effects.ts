import { must } from '../../../common/base/index.ts';
import {
  type Change,
  changeOf,
  classify,
  createsFromQuery,
  foldCase,
  isAt,
  nameAt,
  quoteIdentifier,
  wordsOf,
} from '../../../common/sql/index.ts';
import { type InternalSql, inSavepoint, orSqlError } from '../../engine/index.ts';
import { type Catalog, readCatalog, unqualified } from '../migration/catalog.ts';
import { RowEffects } from '../migration/judgement/row-effects.ts';
import { TableTracker, type TrackedTable } from '../migration/table-tracker.ts';
import { Obstacle, refuseIf } from './obstacle.ts';
import { checksOf, PROBE } from './table-shape.ts';

const SNIPPET_CHARACTERS = 60;

/** What a migration does to the rows of a table that it keeps. */
export interface TableEffect {
  /** 'rebuild' and 'drop column' write each row anew. */
  readonly kind: 'rebuild' | 'drop column' | 'none';
  /** The statement that copies the rows in a rebuild, and the name that the new table has at that time. */
  readonly filling: { readonly statement: string; readonly table: string } | undefined;
  /** The columns that keep their values, in lower case. */
  readonly carried: ReadonlySet<string>;
  /** What ADD COLUMN has added, by the column in lower case. */
  readonly added: ReadonlyMap<string, AddedColumn>;
}

interface AddedColumn {
  /** The value that the existing rows get, as SQL. */
  readonly value: string;
  /** The CHECK constraints that the existing rows must meet. */
  readonly checks: readonly string[];
}

/** Whether a statement only reports on rows, to nobody. The switch leaves it out, since it would read whole tables. */
export function isReport(statement: string): boolean {
  return classify(statement).pragma?.name === 'foreign_key_check';
}

/**
 * Follows a migration on a database without rows, and throws Obstacle unless each statement either does the same
 * whatever the rows are, or does something that a shadow can do ahead of time.
 */
export class ScriptEffects {
  readonly #sql: InternalSql;
  readonly #tracker: TableTracker;
  readonly #rows: RowEffects;
  /** By the table that was filled: its source, the columns of that which were not copied, and the statement. */
  readonly #copies = new Map<
    TrackedTable,
    { from: TrackedTable; omitted: readonly string[]; filling: TableEffect['filling'] }
  >();
  readonly #dropped = new Set<TrackedTable>();
  readonly #narrowed = new Set<TrackedTable>();
  readonly #added = new Map<TrackedTable, Map<string, AddedColumn>>();
  /** The tables of the unique indexes that the migration has created, by index. */
  readonly #newKeys = new Map<string, TrackedTable | undefined>();

  constructor(sql: InternalSql, before: Catalog) {
    this.#sql = sql;
    this.#tracker = new TableTracker(sql, before);
    this.#rows = new RowEffects(sql, before, this.#tracker);
  }

  readonly follow = (statement: string, execute: () => void): void => {
    const change = changeOf(wordsOf(statement));
    const table = 'table' in change ? this.#tracker.named(change.table) : undefined;
    const snippet = statement.replace(/\s+/g, ' ').trim().slice(0, SNIPPET_CHARACTERS);
    refuseIf(
      !this.#accepts(statement, change, table),
      `the statement that begins with "${snippet}" is not part of a new index, a dropped column, or a rebuild that copies its rows unchanged`,
    );
    this.#tracker.follow(statement, execute);
    if (change.kind === 'add-column' && table !== undefined) this.#noteAdded(table, change.column);
  };

  #accepts(statement: string, change: Change, table: TrackedTable | undefined): boolean {
    const words = wordsOf(statement);
    switch (change.kind) {
      case 'create-table': {
        const isOrdinary = isAt(words, 1, 'table') && nameAt(words, 2).schema === 'main';
        return isOrdinary && !createsFromQuery(statement);
      }
      case 'create-object':
        if (change.object === 'unique index') this.#newKeys.set(change.name, table);
        return true;
      case 'drop-object':
        return !this.#newKeys.has(change.name);
      case 'drop-table':
        if (table !== undefined) this.#dropped.add(table);
        return table === undefined || ![...this.#newKeys.values()].includes(table);
      case 'drop-column':
        if (table === undefined) return true;
        this.#narrowed.add(table);
        // A shadow has only the constraints that are there at the end.
        return !this.#added.get(table)?.get(change.column)?.checks.length;
      case 'rename-table':
        return table?.origin === undefined;
      case 'add-column':
      case 'create-view':
        return true;
      case 'insert':
      case 'update':
      case 'delete':
        return this.#rows.usesOnlyCounters(statement) || this.#noteCopy(statement, table);
      default:
        return isAt(words, 0, 'drop', 'view') || isReport(statement);
    }
  }

  #noteCopy(statement: string, into: TrackedTable | undefined): boolean {
    const copy = this.#rows.plainCopy(statement);
    if (copy === undefined || into === undefined || this.#copies.has(into)) return false;
    this.#copies.set(into, { ...copy, filling: { statement, table: into.name } });
    // A trigger that writes nothing can still refuse or skip a row.
    return !this.#sql
      .has`select 1 from sqlite_schema where type = 'trigger' and tbl_name = ${into.name} collate nocase`;
  }

  #noteAdded(table: TrackedTable, column: string): void {
    const name = foldCase(table.name);
    const { columns, isStrict } = must(readCatalog(this.#sql, new Set()).tables.get(name));
    const { written, definition, formula, isNotNull } = must(columns.get(column));
    const others = [...columns.keys()].filter((other) => other !== column);
    const value = addedValue(this.#sql, definition, { others, isStrict });
    // SQLite computes such a column for each row, to see whether the value is allowed.
    const isComputed = formula !== undefined && (isNotNull || isStrict);
    if (value === undefined || isComputed)
      throw new Obstacle(`adding the column ${table.name}.${written} depends on the rows`);
    const added = this.#added.get(table) ?? new Map<string, AddedColumn>();
    this.#added.set(table, added.set(column, { value, checks: checksOf(definition) }));
  }

  /** Call this after the last statement. Throws Obstacle unless each copy and each dropped table is part of a rebuild. */
  finish(): void {
    const once = 'in any other way than by one plain rebuild';
    for (const [into, { from }] of this.#copies) {
      const isRebuild = into.replaced?.table === from && from.replaced === undefined;
      refuseIf(!isRebuild, `it copies ${from.name} ${once}`);
      const isAltered = [from, into].some(
        (each) => this.#narrowed.has(each) || this.#added.has(each),
      );
      refuseIf(isAltered, `it both rebuilds ${from.name} and alters its columns`);
      this.#dropped.delete(from);
    }
    const [dropped] = this.#dropped;
    if (dropped !== undefined) throw new Obstacle(`it drops the table ${dropped.name}`);
  }

  /** Returns what the migration has done to the table that had this name before it. */
  of(name: string): TableEffect {
    const table = must(this.#tracker.successor(name));
    const copy = this.#copies.get(table);
    const kept = [...this.#tracker.columnNames(name).keys()];
    const [reset] = kept.filter((column) => copy?.omitted.includes(column));
    refuseIf(reset !== undefined, `it rebuilds ${name} without the values of ${reset}`);
    const alteration = this.#narrowed.has(table) ? 'drop column' : 'none';
    return {
      kind: copy === undefined ? alteration : 'rebuild',
      filling: copy?.filling,
      carried: new Set(kept.map(foldCase)),
      added: this.#added.get(table) ?? new Map(),
    };
  }
}

/** The table to which a column is added. */
interface Host {
  /** The names of its other columns. Without them, SQLite would take such a name in double quotes for a string. */
  readonly others: readonly string[];
  readonly isStrict: boolean;
}

/**
 * Returns as SQL the value that a new column has in a row which was there before it, or else in one that `isInserted`
 * afterwards. Undefined if SQLite does not add the column to a table with a row, as when its default is not constant.
 * Its CHECK constraints are ignored, since only the real rows can decide them.
 */
export function addedValue(
  sql: InternalSql,
  definition: string,
  { others, isStrict }: Host,
  isInserted = false,
): string | undefined {
  const words = wordsOf(definition);
  const column = quoteIdentifier(words[0].written);
  const columns = [PROBE, ...others].map((name) => `${quoteIdentifier(name)} any`);
  const run = (text: string): void => sql.connection.execute(text, 'names-and-texts');
  const value = inSavepoint(sql, () =>
    orSqlError(() => {
      run('pragma ignore_check_constraints = on');
      try {
        run(`create table ${PROBE} (${columns.join(', ')}) ${isStrict ? 'strict' : ''}`);
        run(`insert into ${PROBE} default values`);
        run(`alter table ${PROBE} add column ${unqualified(definition, words)}`);
        if (isInserted) run(`insert into ${PROBE} default values`);
        return sql.texts(`select quote(${column}) from ${PROBE} order by _rowid_ desc`)[0][0];
      } finally {
        run('pragma ignore_check_constraints = off');
      }
    }),
  );
  return typeof value === 'string' ? value : undefined;
}
