import { type KeyAction, RESERVED_PREFIX } from '../../../../common/migration-rules/index.ts';
import { classify, droppedTable, foldCase, quoteIdentifier } from '../../../../common/sql/index.ts';
import type { InternalSql } from '../../../engine/index.ts';
import { type ForeignKey, readForeignKeys } from '../catalog.ts';
import { executePrivileged, writesOf } from './actions.ts';

const ACTIONS = ['CASCADE', 'SET NULL', 'SET DEFAULT'] as const;
/** No trigger may write to a table with a reserved name. */
const COUNTS = '"quorate: action counts"';

/** One action of one key. */
interface Counted {
  /** Its row in `COUNTS`. */
  readonly id: number;
  readonly key: ForeignKey;
  readonly report: Omit<KeyAction, 'rows'>;
  /**
   * A temporary table of references. For ON UPDATE, it has those to the parent row that is being updated. For ON DELETE, it
   * has those that dangled before the statement, and that no action can therefore hit.
   */
  readonly references: string;
}

/** Returns the tables that the actions of foreign keys may change if a statement runs now, in lower case. */
export function tablesActedOn(sql: InternalSql, statement: string): string[] {
  const changesRows = classify(statement).isDml || droppedTable(statement) !== undefined;
  if (!changesRows || !sql.connection.setForeignKeys(-1)) return [];
  return writesOf(sql, statement, () => []).added.map(({ first = '' }) => foldCase(first));
}

/**
 * Counts the rows that the actions of foreign keys change in one migration. SQLite runs an action once the parent's key is
 * gone, and fires the child table's triggers for it. The counts are in a table, so that a rollback also undoes them.
 */
export class ActionCounter {
  readonly #sql: InternalSql;
  readonly #counted = new Map<string, Counted>();
  /** The actions whose dangling references are listed. An enforced change of rows adds none, so one scan serves many. */
  readonly #scanned = new Set<Counted>();

  constructor(sql: InternalSql) {
    this.#sql = sql;
    this.#execute(`create temp table ${COUNTS} (id integer primary key, n integer)`);
  }

  get actions(): KeyAction[] {
    return [...this.#counted.values()].flatMap(({ id, report }) => {
      const rows = this.#sql.count(`select n from ${COUNTS} where id = ${id}`);
      return rows === 0 ? [] : { ...report, rows };
    });
  }

  /** Runs one statement with `execute`. */
  follow<T>(statement: string, execute: () => T): T {
    const { connection } = this.#sql;
    const watched = this.#actionsOf(statement);
    for (const each of watched) this.#prepare(each);
    const triggers = triggersOf(watched);
    const nameOf = (i: number): string => `${RESERVED_PREFIX}action_${i}`;
    for (const [i, trigger] of triggers.entries())
      this.#execute(`create temp trigger ${nameOf(i)} ${trigger}`);
    try {
      return execute();
    } finally {
      for (const i of triggers.keys()) this.#execute(`drop trigger if exists temp.${nameOf(i)}`);
      if (!classify(statement).isDml || !connection.setForeignKeys(-1)) this.#scanned.clear();
    }
  }

  #actionsOf(statement: string): Counted[] {
    const sql = this.#sql;
    const dropped = foldCase(droppedTable(statement) ?? '');
    const tables = tablesActedOn(sql, statement).filter((table) => table !== dropped);
    const keys = tables.length === 0 ? [] : readForeignKeys(sql);
    return keys
      .filter(
        ({ child, parent }) =>
          tables.includes(child) && sql.has`select 1 from pragma_table_info(${parent}, 'main')`,
      )
      .flatMap((key) => [
        ...(key.parent === dropped ? [] : this.#identify(key, 'UPDATE', key.onUpdate)),
        ...this.#identify(key, 'DELETE', key.onDelete),
      ]);
  }

  /** Returns nothing for RESTRICT and NO ACTION, which change no row. */
  #identify(key: ForeignKey, event: KeyAction['event'], declared: string): Counted[] {
    const action = ACTIONS.find((each) => each === declared);
    if (action === undefined) return [];
    const name = JSON.stringify([key, event]);
    const known = this.#counted.get(name);
    if (known !== undefined) return [known];
    const sql = this.#sql;
    const [[table]] =
      sql.texts`select name from pragma_table_list(${key.child}) where schema = 'main'`;
    const all = sql.texts`select name from pragma_table_xinfo(${table}, 'main')`.flat();
    const columns = key.from.flatMap((column) => all.filter((each) => foldCase(each) === column));
    const id = this.#counted.size;
    const report = { table, columns, parent: key.writtenParent, event, action };
    const counted = { id, key, report, references: `"quorate: references ${id}"` };
    this.#counted.set(name, counted);
    return [counted];
  }

  #prepare(counted: Counted): void {
    const { id, key, report, references } = counted;
    const columns = key.from.map((column) => quoteIdentifier(column)).join(', ');
    this.#execute(`insert or ignore into ${COUNTS} values (${id}, 0);
      create temp table if not exists ${references} (${columns}, unique (${columns}))`);
    if (this.#scanned.has(counted)) {
      this.#execute(`delete from ${references} as child where not (${dangles(key, 'child')})`);
      return;
    }
    this.#execute(`delete from ${references}`);
    if (report.event === 'UPDATE') return;
    this.#execute(listReferences(counted, dangles(key, 'child')));
    this.#scanned.add(counted);
  }

  #execute(statements: string): void {
    executePrivileged(this.#sql, statements);
  }
}

/** Returns the definitions of the triggers, without their names. */
function triggersOf(watched: readonly Counted[]): string[] {
  /** A changed row counts once, also if two of its keys refer to the deleted parent. */
  const causes = new Map<string, Counted[]>();
  for (const each of watched) {
    const { key, report } = each;
    const deletes = report.event === 'DELETE' && report.action === 'CASCADE';
    const change = deletes
      ? `delete on main.${quoteIdentifier(key.child)}`
      : updateOf(key.child, key.from);
    causes.set(change, [...(causes.get(change) ?? []), each]);
  }
  const counting = [...causes].map(([change, possible]) => {
    const cases = possible.map((each) => `when ${hits(each)} then ${each.id}`).join(' ');
    return `before ${change} begin update ${COUNTS} set n = n + 1 where id = case ${cases} end; end`;
  });
  return [
    ...counting,
    ...watched.filter(({ report }) => report.event === 'UPDATE').flatMap(parentTriggers),
  ];
}

/** ON UPDATE acts between these two triggers. In the child table, it may look just like ON DELETE. */
function parentTriggers(counted: Counted): string[] {
  const { key, references } = counted;
  const change = updateOf(key.parent, key.to);
  const clear = `delete from ${references}`;
  return [
    `before ${change} begin ${clear}; ${listReferences(counted, refers(key, 'child', 'old'))}; end`,
    `after ${change} begin ${clear}; end`,
  ];
}

function updateOf(table: string, columns: readonly string[]): string {
  return `update of ${columns.map((column) => quoteIdentifier(column)).join(', ')} on main.${quoteIdentifier(table)}`;
}

function listReferences({ key, references }: Counted, condition: string): string {
  const values = key.from.map((column) => `child.${quoteIdentifier(column)} collate binary`);
  return `insert into ${references} select distinct ${values.join(', ')}
    from main.${quoteIdentifier(key.child)} as child where ${condition}`;
}

/** Returns the condition under which this action is what changes the row `old`. */
function hits({ key, report, references }: Counted): string {
  // The plus removes the column's affinity, which would keep SQLite from using the index.
  const same = key.from.map(
    (column) => `listed.${quoteIdentifier(column)} = +old.${quoteIdentifier(column)}`,
  );
  const isListed = `exists (select 1 from ${references} as listed where ${same.join(' and ')})`;
  return `${report.event === 'DELETE' ? 'not ' : ''}${isListed} and ${dangles(key, 'old')}`;
}

function dangles(key: ForeignKey, row: string): string {
  const filled = key.from.map((column) => `${row}.${quoteIdentifier(column)} is not null`);
  const parent = `select 1 from main.${quoteIdentifier(key.parent)} as parent where ${refers(key, row, 'parent')}`;
  return `${filled.join(' and ')} and not exists (${parent})`;
}

function refers({ from, to }: ForeignKey, child: string, parent: string): string {
  return to
    .map(
      (column, i) => `${parent}.${quoteIdentifier(column)} = ${child}.${quoteIdentifier(from[i])}`,
    )
    .join(' and ');
}
