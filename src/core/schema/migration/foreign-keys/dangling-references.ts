import { QuorateError } from '../../../../common/base/index.ts';
import { changeOf, classify, foldCase, wordsOf } from '../../../../common/sql/index.ts';
import { ACTION, type InternalSql } from '../../../engine/index.ts';
import { type ForeignKey, readForeignKeys } from '../catalog.ts';
import type { Writes } from './actions.ts';
import { DeletedKeys } from './deleted-keys.ts';

/** A reference to a missing row. `id` has its table, its key and its rowid. */
interface Orphan {
  readonly id: string;
  readonly child: string;
  readonly hasRowid: boolean;
}

interface Deletion {
  readonly refusal: QuorateError;
  /** The ids of the references that dangled before it. */
  readonly known: ReadonlySet<string>;
  readonly deleted: DeletedKeys;
  /** What dangled before the current series of statements that may hide it. */
  exposed?: readonly Orphan[] | undefined;
}

/**
 * Lets a file delete parent rows first, and deal with the referring rows afterwards:
 *
 *     DELETE FROM role WHERE id = 2;
 *     UPDATE member SET role = 1 WHERE role = 2;
 *
 * The DELETE runs without foreign keys, and its refusal is postponed. It is thrown if a reference still dangles at the
 * end, or stops dangling because another row takes the deleted key, or because the parent table is renamed.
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
      const known = this.#orphansOf(parent).flatMap(({ id, hasRowid }) => (hasRowid ? id : []));
      const deleted = new DeletedKeys(this.#sql);
      deleted.update(this.#keysTo(parent));
      this.#deletions.set(parent, { refusal, known: new Set(known), deleted });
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
          : this.#keysTo(parent).some((key) => this.#mayAddKeys(writes, key));
      if (mayHide === (deletion.exposed !== undefined)) continue;
      const dangling = this.#stillDangling(parent, deletion);
      deletion.exposed = mayHide ? dangling : undefined;
      if (dangling.length === 0) this.#deletions.delete(parent);
      else deletion.deleted.update(this.#keysTo(parent));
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

  #keysTo(parent: string): ForeignKey[] {
    return this.#keys.filter((key) => key.parent === parent);
  }

  /** Throws the refusal if an exposed reference no longer dangles, unless the file has pointed it at a new key. */
  #stillDangling(parent: string, deletion: Deletion): Orphan[] {
    const dangling = this.#orphansOf(parent).filter(({ id }) => !deletion.known.has(id));
    const ids = new Set(dangling.map(({ id }) => id));
    const hidden = deletion.exposed?.find(({ id }) => !ids.has(id));
    if (hidden === undefined) return dangling;
    const keys = this.#keysTo(parent);
    const isRenamed = keys.length === 0;
    if (isRenamed || keys.some((key) => deletion.deleted.isReused(key)))
      throw refusalFor(deletion, hidden);
    return dangling;
  }

  /** The references of a WITHOUT ROWID table are numbered instead, which shows only whether they have become fewer. */
  #orphansOf(parent: string): Orphan[] {
    const children = new Set(this.#keysTo(parent).map(({ child }) => child));
    return [...children].flatMap((child) => {
      const found = this.#sql.texts`select ifnull(fkid || '/' || rowid, '')
        from pragma_foreign_key_check(${child}, 'main') where lower(parent) = ${parent}`;
      return found.map(([row], i) => ({ id: `${child} ${row || i}`, child, hasRowid: row !== '' }));
    });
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

function defines(statement: string, table: string): boolean {
  const change = changeOf(wordsOf(statement));
  if (change.kind === 'rename-table' && change.to === table) return true;
  return 'table' in change && change.table === table;
}

function refusalFor({ refusal }: Deletion, { child }: Orphan): QuorateError {
  const { code, message, statementIndex } = refusal;
  const why = `rows of ${child} still refer to deleted rows. ${message}`;
  return new QuorateError(code, why, { statementIndex, cause: refusal });
}
