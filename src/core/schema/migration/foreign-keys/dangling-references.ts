import { codeOf, QuorateError } from '../../../../common/base/index.ts';
import { classify, foldCase } from '../../../../common/sql/index.ts';
import { ACTION, type InternalSql, inSavepoint } from '../../../engine/index.ts';
import { type ForeignKey, readForeignKeys } from '../catalog.ts';
import { executeCounted, isRejection, statementFailure } from '../query.ts';
import { type Writes, writesOf } from './actions.ts';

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
 * end, or stops dangling because another row takes the deleted key, or because a definition changes.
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
    // After a REPLACE, for example, the new row has the references at once, so they are never seen to dangle.
    if (this.#keys.some((key) => this.#mayAddKeys(writes, key))) throw refusal;
    for (const { first = '' } of writes.own) {
      const parent = foldCase(first);
      if (this.#deletions.has(parent)) continue;
      const known = this.#orphansOf(parent).flatMap(({ id, hasRowid }) => (hasRowid ? id : []));
      this.#deletions.set(parent, { refusal, known: new Set(known) });
    }
  }

  /** Whether refusals are postponed for all the tables that a statement changes. */
  follows({ own }: Writes): boolean {
    return own.length > 0 && own.every(({ first = '' }) => this.#deletions.has(foldCase(first)));
  }

  get isResolved(): boolean {
    return this.#deletions.size === 0;
  }

  /** Call this before each statement. A series of INSERTs costs two scans of the referring tables, however long it is. */
  prepareFor(statement: string, compile: () => Writes): void {
    const { isDml } = classify(statement);
    const writes = isDml && this.#deletions.size > 0 ? compile() : undefined;
    for (const [parent, deletion] of this.#deletions) {
      const mayHide =
        writes === undefined ||
        this.#keys.some((key) => key.parent === parent && this.#mayAddKeys(writes, key));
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
  #stillDangling(parent: string, deletion: Deletion): Orphan[] {
    const dangling = this.#orphansOf(parent).filter(({ id }) => !deletion.known.has(id));
    const ids = new Set(dangling.map(({ id }) => id));
    const hidden = deletion.exposed?.find(({ id }) => !ids.has(id));
    if (hidden) throw refusalFor(deletion, hidden);
    return dangling;
  }

  /** The references of a WITHOUT ROWID table are numbered instead, which shows only whether they have become fewer. */
  #orphansOf(parent: string): Orphan[] {
    const children = new Set(this.#keys.flatMap((key) => (key.parent === parent ? key.child : [])));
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

/**
 * Whether a file deals with all references that the statement at `position` leaves dangling. Tries that out with foreign
 * keys off, and rolls back.
 */
export function resolvesReferences(
  sql: InternalSql,
  refusal: QuorateError,
  statements: readonly string[],
  position: number,
): boolean {
  if (position === statements.length - 1) return false;
  const { connection } = sql;
  const counters = { ...connection.counters };
  const dangling = new DanglingReferences(sql);
  let next = position;
  try {
    dangling.postpone(refusal, writesOf(sql, statements[position]));
    inSavepoint(sql, () => {
      for (; next < statements.length; next++) {
        dangling.prepareFor(statements[next], () => writesOf(sql, statements[next]));
        if (dangling.isResolved) return;
        executeCounted(connection, statements[next]);
      }
      dangling.check();
    });
    return true;
  } catch (error) {
    if (codeOf(error) === refusal.code || (isRejection(error) && !connection.autocommit))
      return false;
    const place = `statement ${next + 1} of ${statements.length} failed`;
    throw next < statements.length ? statementFailure(error, place, statements[next], next) : error;
  } finally {
    Object.assign(connection.counters, counters);
  }
}

function refusalFor({ refusal }: Deletion, { child }: Orphan): QuorateError {
  const { code, message, statementIndex } = refusal;
  const why = `rows of ${child} still refer to deleted rows. ${message}`;
  return new QuorateError(code, why, { statementIndex, cause: refusal });
}
