import { QuorateError } from '../../../../common/base/index.ts';
import {
  changeOf,
  classify,
  foldCase,
  quoteIdentifier,
  wordsOf,
} from '../../../../common/sql/index.ts';
import { ACTION, type InternalSql } from '../../../engine/index.ts';
import { type ForeignKey, readForeignKeys } from '../catalog.ts';
import { parentRowSql, type Writes } from './actions.ts';
import { referringRows } from './function-drops.ts';

/** A value that rows of `child` have in the columns of a foreign key, encoded as a string. */
interface Reference {
  readonly child: string;
  readonly value: string;
}

type ParentTest = 'exists' | 'not exists';

interface Deletion {
  readonly refusal: QuorateError;
  /** The values that referred to a row before it. Others dangled already, or the file has set them itself. */
  readonly intact: ReadonlySet<string>;
  /** What dangled before the current series of statements that may hide it. */
  exposed?: readonly Reference[] | undefined;
}

/**
 * Lets a file delete parent rows first, and deal with the referring rows afterwards:
 *
 *     DELETE FROM role WHERE id = 2;
 *     UPDATE member SET role = 1 WHERE role = 2;
 *
 * The DELETE runs without foreign keys, and its refusal is postponed. It is thrown if a reference still dangles at the
 * end, or stops dangling because another row takes the deleted key, or because the parent table is redefined.
 */
export class DanglingReferences {
  readonly #sql: InternalSql;
  /** By parent table. */
  readonly #deletions = new Map<string, Deletion>();
  /** Kept while the statements only change rows. */
  #knownKeys: readonly ForeignKey[] | undefined;

  constructor(sql: InternalSql) {
    this.#sql = sql;
  }

  /** Call this once SQLite has undone the refused statement. Throws `refusal` if it cannot be postponed. */
  postpone(refusal: QuorateError, writes: Writes): void {
    const changed = new Set(writes.own.map(({ first = '' }) => foldCase(first)));
    const keys = [
      ...this.#keys.filter(({ parent }) => changed.has(parent)),
      ...writes.losses.map(({ key }) => key),
    ];
    // After a REPLACE, for example, the new row has the references at once, so they are never seen to dangle.
    if (keys.some((key) => this.#mayAddKeys(writes, key))) throw refusal;
    for (const parent of changed) {
      if (this.#deletions.has(parent)) continue;
      const intact = new Set(this.#referencesTo(parent, 'exists').map(({ value }) => value));
      this.#deletions.set(parent, { refusal, intact });
    }
  }

  /** Call this before each statement. A series of INSERTs costs two scans of the referring tables, however long it is. */
  prepareFor(statement: string, writesOf: () => Writes): void {
    const { isDml } = classify(statement);
    const writes = isDml && this.#deletions.size > 0 ? writesOf() : undefined;
    for (const [parent, deletion] of this.#deletions) {
      const mayHide =
        writes === undefined
          ? defines(statement, parent)
          : this.#keys.some((key) => key.parent === parent && this.#mayAddKeys(writes, key));
      if (mayHide === (deletion.exposed !== undefined)) continue;
      const dangling = this.#stillDangling(parent, deletion);
      deletion.exposed = mayHide ? dangling : undefined;
      if (dangling.length === 0) this.#deletions.delete(parent);
    }
    if (!isDml) this.#knownKeys = undefined;
  }

  /** Call this after the last statement. */
  check(): void {
    for (const [parent, deletion] of this.#deletions) {
      const left = this.#stillDangling(parent, deletion).at(0);
      if (left) throw refusalFor(deletion, left);
    }
  }

  get #keys(): readonly ForeignKey[] {
    this.#knownKeys ??= readForeignKeys(this.#sql);
    return this.#knownKeys;
  }

  /** Throws the refusal if an exposed reference no longer dangles. */
  #stillDangling(parent: string, deletion: Deletion): Reference[] {
    const dangling = this.#referencesTo(parent, 'not exists').filter(({ value }) =>
      deletion.intact.has(value),
    );
    const values = new Set(dangling.map(({ value }) => value));
    const hidden = deletion.exposed?.find(({ value }) => !values.has(value));
    if (hidden) throw refusalFor(deletion, hidden);
    return dangling;
  }

  #referencesTo(parent: string, test: ParentTest): Reference[] {
    return this.#keys.flatMap((key) =>
      key.parent === parent ? referencesOf(this.#sql, key, test) : [],
    );
  }

  /** Whether a statement may give the key's parent table a value to refer to. */
  #mayAddKeys({ own, inserts }: Writes, { parent, to }: ForeignKey): boolean {
    if (inserts.includes(parent)) return true;
    const assigned = own.flatMap(({ action, first = '', second = '' }) =>
      action === ACTION.UPDATE && foldCase(first) === parent ? foldCase(second) : [],
    );
    if (assigned.length === 0) return false;
    const generated = this.#sql
      .texts`select lower(name) from pragma_table_xinfo(${parent}, 'main') where hidden`;
    return [...assigned, ...generated.flat()].some((name) => name === 'rowid' || to.includes(name));
  }
}

/** Lists a key's references with a parent row, or those without. `foreign_key_check` would not give their values. */
function referencesOf(sql: InternalSql, key: ForeignKey, test: ParentTest): Reference[] {
  const { child, from, parent, to } = key;
  const present = sql.texts`select lower(name) from pragma_table_xinfo(${parent}, 'main')`.flat();
  // During a rebuild, the parent table or its key may be missing.
  const hasKey = from.every((_, i) => present.includes(to[i]));
  const parentRow = hasKey ? parentRowSql(key, 'child') : 'select 1 where false';
  const columns = from.map((column) => quoteIdentifier(column));
  const exact = columns.map((column) => `${column} collate binary as ${column}`).join(', ');
  const encoded = columns.map((column) => `hex(${column})`).join(', ');
  const query = `select ${encoded} from (select distinct ${exact} from (${referringRows(key)})) as child
    where ${test} (${parentRow})`;
  return sql.texts(query).map((row) => ({ child, value: row.join() }));
}

function defines(statement: string, table: string): boolean {
  const change = changeOf(wordsOf(statement));
  if (change.kind === 'rename-table' && change.to === table) return true;
  return 'table' in change && change.table === table;
}

function refusalFor({ refusal }: Deletion, { child }: Reference): QuorateError {
  const { code, message, statementIndex } = refusal;
  const why = `rows of ${child} still refer to deleted rows. ${message}`;
  return new QuorateError(code, why, { statementIndex, cause: refusal });
}
