import { namesText } from '../../../../common/base/index.ts';
import { isInternalName, namesOf } from '../../../../common/migration-rules/index.ts';
import {
  createsFromQuery,
  firstKeyword,
  foldCase,
  insertTarget,
  quoteIdentifier,
} from '../../../../common/sql/index.ts';
import { ACTION, bytecodeOf, type InternalSql } from '../../../engine/index.ts';
import type { Catalog } from '../catalog.ts';
import type { TableTracker, TrackedTable } from '../table-tracker.ts';
import { accessRequests, refusalIn } from './compile.ts';
import type { Objection, Subject } from './objection.ts';

/** What a statement does with one table, by the authorizer. `columns` are those that it reads or sets. */
interface Access {
  readonly action: number;
  readonly table: TrackedTable;
  readonly columns: string[];
}

/** A statement that writes rows, with its triggers. */
interface Write {
  /** The tables that it writes to while they are new, and so have not replaced an old one yet. */
  readonly fills: readonly TrackedTable[];
  readonly reads: readonly Access[];
  /** Set if it only copies all rows of one table into another, each column into the one with the same name. */
  readonly copy: Copy | undefined;
}

interface Copy {
  readonly from: TrackedTable;
  /** The columns of `from` that are stored and not copied. */
  readonly omitted: readonly string[];
  /** The copied columns whose declared types differ between the two tables. */
  readonly retyped: readonly string[];
  /** `TableTracker.columnChanges` at the time of the copy. */
  readonly columnChanges: number;
}

const WRITING = new Set(['INSERT', 'REPLACE', 'UPDATE', 'DELETE', 'WITH']);
const ROW_ACTIONS: readonly number[] = [ACTION.READ, ACTION.INSERT, ACTION.UPDATE, ACTION.DELETE];
const LATER_WRITES = "the older release's later writes do not matter";
const KEPT_IN_STEP =
  "you add triggers that keep the new data up to date with the older release's writes";

/**
 * Finds out whether a migration writes rows that the older release can still change, or data that is derived from
 * them. Comparing rows would not do, since that release can write a matching row a moment later, and a table may be
 * empty. So SQLite's authorizer says what each statement may read and write.
 */
export class RowEffects {
  readonly #sql: InternalSql;
  readonly #before: Catalog;
  readonly #tracker: TableTracker;
  readonly #writes: Write[] = [];
  /** For each statement that writes to `sqlite_sequence`, the tables that it names. */
  readonly #counterWrites: TrackedTable[][] = [];

  constructor(sql: InternalSql, before: Catalog, tracker: TableTracker) {
    this.#sql = sql;
    this.#before = before;
    this.#tracker = tracker;
  }

  /** Call this before each statement. Returns the objections that no later statement can remove. */
  inspect(statement: string): Objection[] {
    const keyword = firstKeyword(statement);
    const isQuery = keyword === 'CREATE' && createsFromQuery(statement);
    if (!WRITING.has(keyword) && !isQuery) return [];
    const accesses = this.#accessesOf(statement);
    const reads = accesses.filter(({ action }) => action === ACTION.READ);
    const writes = accesses.filter(({ action }) => action !== ACTION.READ);
    if (writes.length === 0 && !isQuery) return [];
    const isInsert = writes.length === 1 && writes[0].action === ACTION.INSERT;
    const copy = isInsert ? this.#copyOf(statement, writes[0].table, reads) : undefined;
    reads.push(...this.#unreportedReads(statement, writes));
    const fills = writes.flatMap(({ table }) => (table.origin === undefined ? table : []));
    this.#writes.push({ fills, reads, copy });
    const old = writes.filter(({ table }) => table.origin !== undefined);
    return old.map((each) => ({ ...this.#changesRows(each), subjects: [subjectOf(each.table)] }));
  }

  /** Whether a statement reads and writes no other table than `sqlite_sequence`. */
  usesOnlyCounters(statement: string): boolean {
    const accesses = [...this.#accessesOf(statement), ...this.#unreportedReads(statement, [])];
    return accesses.every(({ table }) => foldCase(table.name) === 'sqlite_sequence');
  }

  /** Describes a statement that only copies all rows of an old table into a new one; undefined for any other. */
  plainCopy(statement: string): Copy | undefined {
    const known = this.#writes.length;
    return this.inspect(statement).length === 0 ? this.#writes[known]?.copy : undefined;
  }

  /** Call this after the last statement. */
  *objections(): Generator<Objection> {
    const rebuilt = [...this.#before.userTables.values()].flatMap(({ written }) => {
      const table = this.#tracker.successor(written);
      return table?.replaced === undefined ? [] : table;
    });
    /** What the copies of rebuilds read, if they are plain or have their own objection. */
    const judged = new Set<Access>();
    const involved = new Set<TrackedTable>();
    for (const table of rebuilt) {
      for (
        let step: TrackedTable = table;
        step.replaced !== undefined;
        step = step.replaced.table
      ) {
        const filling = this.#writes.filter(({ fills }) => fills.includes(step));
        const objection =
          whyNoPlainCopy(step, filling) ??
          (step === table ? undefined : whyConverting(step, filling[0]));
        if (objection !== undefined) yield { ...objection, subjects: [subjectOf(table)] };
        for (const read of filling.flatMap(({ reads }) => reads)) {
          if (objection === undefined || read.table === step.replaced.table) judged.add(read);
        }
        involved.add(step).add(step.replaced.table);
      }
    }
    // A rebuild may carry its counter over. The leader sees to it that the counter does not fall.
    const isOfRebuild = (tables: readonly TrackedTable[]): boolean =>
      tables.length > 0 && tables.every((table) => involved.has(table));
    if (!this.#counterWrites.every(isOfRebuild)) {
      yield {
        why: 'it changes AUTOINCREMENT counters, which the older release uses',
        waivableIf: LATER_WRITES,
      };
    }
    const reads = this.#writes.flatMap((write) => write.reads).filter((read) => !judged.has(read));
    const sources = reads.filter(({ table }) => table.origin !== undefined);
    if (sources.length === 0) return;
    const why = `it copies ${namesText(this.#namesOfValues(sources))}, which the older release can still change`;
    yield { why, waivableIf: KEPT_IN_STEP, subjects: sources.map(({ table }) => subjectOf(table)) };
  }

  #accessesOf(statement: string): Access[] {
    const requests = accessRequests(this.#sql.connection, statement);
    const accesses: Access[] = [];
    for (const { action, first = '', second = '', schema } of requests) {
      if (!ROW_ACTIONS.includes(action)) continue;
      const isCounters = foldCase(first) === 'sqlite_sequence';
      if (isCounters && action !== ACTION.READ) {
        this.#counterWrites.push(this.#tablesAmong(namesOf(statement)));
        continue;
      }
      if (!isCounters && foldCase(first).startsWith('sqlite_')) continue;
      const table = this.#tableOf(first, schema, action);
      const known = accesses.find((each) => each.action === action && each.table === table);
      const columns = second === '' ? [] : [second];
      if (known === undefined) accesses.push({ action, table, columns });
      else known.columns.push(...columns);
    }
    return accesses;
  }

  /** A name that the tracker lacks belongs to a view, a temporary table, a table function or a table of Quorate. */
  #tableOf(name: string, schema: string | undefined, action: number): TrackedTable {
    const tracked = schema === 'temp' ? undefined : this.#tracker.named(name);
    const isOld = schema !== 'temp' && (action !== ACTION.READ || isInternalName(name));
    const origin = isOld ? { name, columns: undefined } : undefined;
    return tracked ?? { name, definition: '', columns: [], origin };
  }

  /**
   * The authorizer reports neither the columns that USING or NATURAL JOIN compares, nor what a virtual table reads
   * (`content=`), whose definition has USING too. So if the statement has one of these words, or a view, virtual table
   * or trigger that it involves, every table that any of them names counts as read.
   */
  #unreportedReads(statement: string, writes: readonly Access[]): Access[] {
    const written = new Set(writes.map(({ table }) => foldCase(table.name)));
    const objects = this.#sql
      .texts`select type, tbl_name, sql from main.sqlite_schema where rootpage = 0
      union all select type, tbl_name, sql from temp.sqlite_schema where rootpage = 0`;
    const indirect = objects
      .map(([type, table, definition]) => ({ type, table: foldCase(table), definition }))
      .filter(({ type, table }) => type !== 'trigger' || written.has(table));
    const names = new Set(namesOf(statement));
    // The iteration also visits the names that it adds.
    for (const name of names) {
      for (const { table, definition } of indirect) {
        if (table === name) for (const each of namesOf(definition)) names.add(each);
      }
    }
    if (!names.has('using') && !names.has('natural')) return [];
    return this.#tablesAmong(names)
      .filter(({ origin }) => origin !== undefined)
      .map((table) => ({ action: ACTION.READ, table, columns: [] }));
  }

  #tablesAmong(names: Iterable<string>): TrackedTable[] {
    return [...new Set(names)].flatMap((name) => this.#tracker.named(name) ?? []);
  }

  /** An INSERT is a plain copy if SQLite compiles it to the same program as one that is known to be. */
  #copyOf(statement: string, into: TrackedTable, reads: readonly Access[]): Copy | undefined {
    const sources = new Set(reads.map(({ table }) => table));
    const [from] = sources;
    if (sources.size !== 1 || from.origin === undefined) return undefined;
    const { connection } = this.#sql;
    const [source, target] = [from, into].map(({ name }) => `main.${quoteIdentifier(name)}`);
    const columnsOf = ({ name }: TrackedTable, condition: string): string[] =>
      this.#sql
        .texts(`select name from pragma_table_xinfo(?1, 'main') where ${condition}`, name)
        .flat();
    const named = insertTarget(statement)?.columns;
    const filled = [...(named ?? columnsOf(into, 'not hidden'))].map(foldCase);
    const list = named === undefined ? '' : `(${filled.map(quoteIdentifier).join(', ')})`;
    const selections = [filled.map((column) => `${source}.${quoteIdentifier(column)}`).join(', ')];
    // SQLite has a shortcut for `select *`.
    if (JSON.stringify(columnsOf(from, 'true').map(foldCase)) === JSON.stringify(filled))
      selections.push('*');
    const programOf = (sql: string): string =>
      bytecodeOf(connection, sql, 'names-and-texts').join('\n');
    try {
      const program = programOf(statement);
      const isPlain = selections.some((selection) => {
        return (
          programOf(`insert into ${target} ${list} select ${selection} from ${source}`) === program
        );
      });
      const omitted = columnsOf(from, 'not hidden').filter(
        (each) => !filled.includes(foldCase(each)),
      );
      const retyped = this.#sql.texts`select a.name from pragma_table_xinfo(${from.name}, 'main') a
        join pragma_table_xinfo(${into.name}, 'main') b on a.name = b.name collate nocase
        where a.type <> b.type collate nocase`.flat();
      return isPlain
        ? { from, omitted, retyped, columnChanges: this.#tracker.columnChanges }
        : undefined;
    } catch (error) {
      // The old table lacks one of the columns.
      refusalIn(error);
      return undefined;
    }
  }

  #changesRows({ action, table, columns }: Access): Objection {
    const { name, origin } = table;
    if (action === ACTION.INSERT) {
      return {
        why: `it adds rows to ${name}, which the older release can still change`,
        waivableIf: LATER_WRITES,
      };
    }
    const missed = 'once, and would miss the rows that the older release writes later';
    if (action === ACTION.DELETE)
      return { why: `it deletes rows of ${name} ${missed}`, waivableIf: LATER_WRITES };
    const old = new Set(this.#tracker.columnNames(origin?.name ?? '').values());
    const isFill = columns.every((column) => !old.has(column));
    const names = namesText([...new Set(columns)].map((column) => `${name}.${column}`));
    return isFill
      ? {
          why: `it fills ${names} ${missed}`,
          fix: 'give the new column a default instead',
          waivableIf: KEPT_IN_STEP,
        }
      : { why: `it updates ${names} ${missed}`, waivableIf: LATER_WRITES };
  }

  /** Names the columns that are read. Keys are left out beside other columns, since they rarely change. */
  #namesOfValues(reads: readonly Access[]): string[] {
    const names = reads.flatMap(({ table: { name, origin }, columns }) => {
      const keys = this.#before.tables.get(foldCase(origin?.name ?? ''))?.primaryKey ?? [];
      const values = columns.filter((column) => !keys.includes(foldCase(column)));
      return values.length === 0
        ? `the rows of ${name}`
        : values.map((column) => `${name}.${column}`);
    });
    return [...new Set(names)];
  }
}

function subjectOf({ origin, name }: TrackedTable): Subject {
  return { type: 'table', name: origin?.name ?? name };
}

/** `table` has replaced an older one, and `filling` are the statements that have written to it before. */
function whyNoPlainCopy(table: TrackedTable, filling: readonly Write[]): Objection | undefined {
  const { name, replaced } = table;
  const fix = `copy every row and column of ${name} as it is, with one INSERT … SELECT that has no WHERE clause and no expressions`;
  if (filling.length === 0)
    return { why: `it replaces ${name} without an INSERT that copies its rows`, fix };
  const [{ copy }, more] = filling;
  const isPlain = copy?.from === replaced?.table && copy?.columnChanges === replaced?.columnChanges;
  if (copy === undefined || !isPlain || more !== undefined) {
    const why = `it computes or selects values while it rebuilds ${name}, and would miss the rows that the older release writes later`;
    return { why, fix };
  }
  if (copy.omitted.length === 0) return undefined;
  const lost = namesText(copy.omitted.map((column) => `${name}.${column}`));
  return { why: `it rebuilds ${name} without the values of ${lost}`, fix };
}

/** `table` is replaced in its turn, so the comparison of the schemas before and after the migration does not see it. */
function whyConverting({ name }: TrackedTable, { copy }: Write): Objection | undefined {
  if (copy === undefined || copy.retyped.length === 0) return undefined;
  const columns = namesText(copy.retyped.map((column) => `${name}.${column}`));
  return {
    why: `it changes the type of ${columns} between two rebuilds, which converts only the rows that exist`,
    fix: `rebuild ${name} only once`,
  };
}
