import { SQLITE } from '../../../common/base/index.ts';
import type { Pointer, SqlFunction, SqliteExports } from './sqlite-exports.ts';

const UTF8 = 1;
const UNSAFE = /unsafe use of regexp\(\)$/i;
const MISSING = /^no such function: regexp$/i;

/** The part of `SqliteLibrary` that this file uses. */
interface Library {
  readonly exports: SqliteExports;
  addFunction(db: Pointer, added: SqlFunction): void;
  text(at: Pointer): string;
}

/**
 * Keeps our REGEXP from answering for that of another program, which a restored file may use in a table or index.
 *
 * Ours is direct-only, so SQLite refuses it in a stored schema. But if it finds such a function while it parses a schema, it
 * calls the whole database malformed, whereas with an unknown function only that table fails. So after this error, a
 * connection goes on without REGEXP until the schema changes.
 */
export class ForeignRegexp {
  readonly #library: Library;
  /** The connections that go without REGEXP. */
  readonly #lacking = new Set<Pointer>();
  #ours: SqlFunction | undefined;

  constructor(library: Library) {
    this.#library = library;
  }

  /** Call this before the connection parses its schema. SQLite does not check the expressions that it has already parsed. */
  addOurs(db: Pointer, regexp: SqlFunction): void {
    this.#ours = regexp;
    this.#library.addFunction(db, regexp);
  }

  isLacking(db: Pointer): boolean {
    return this.#lacking.has(db);
  }

  /** Call this when a connection has discarded its parsed schema. */
  schemaDiscarded(db: Pointer): void {
    if (this.#ours === undefined || !this.#lacking.has(db)) return;
    this.addOurs(db, this.#ours);
    this.#lacking.delete(db);
  }

  closed(db: Pointer): void {
    this.#lacking.delete(db);
  }

  /** Removes our REGEXP if it has caused this result code. Returns true if the caller should then try again. */
  removesOurs(db: Pointer, code: number): boolean {
    if (code !== SQLITE.CORRUPT || this.#ours === undefined) return false;
    const library = this.#library;
    const { exports } = library;
    if (!UNSAFE.test(library.text(exports.sqlite3_errmsg(db)))) return false;
    const { name, arity } = this.#ours;
    const removal = exports.sqlite3_create_function_v2(db, name, arity, UTF8, 0, 0, 0, 0, 0);
    if (removal === SQLITE.OK) this.#lacking.add(db);
    return removal === SQLITE.OK;
  }

  /** Adds cause and remedy to an error message of SQLite, if it is about REGEXP. */
  explained(db: Pointer, message: string): string {
    if (UNSAFE.test(message))
      return `${message}, which no stored table, index, view or trigger may call: use GLOB there, or put REGEXP into the query`;
    if (this.#lacking.has(db) && MISSING.test(message))
      return `${message}, because a table or index of this database uses the REGEXP of another program: drop or replace it`;
    return message;
  }
}
