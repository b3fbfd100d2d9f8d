import { SQLITE } from '../../../common/base/index.ts';
import type { Pointer } from './sqlite-exports.ts';
import { SCRATCH_BYTES, type SqliteLibrary, sqliteError } from './sqlite-library.ts';

/** Copies SQL texts into the WASM heap for SQLite. */
export class HeapSql {
  readonly #library: SqliteLibrary;
  /** The last SQL text that was too long for the scratch buffer, and the address of its copy in the WASM heap. */
  #script: { readonly text: Uint8Array; readonly at: Pointer } | undefined;

  constructor(library: SqliteLibrary) {
    this.#library = library;
  }

  /**
   * Returns the address of a zero-terminated copy of `text` from `offset`. The copy of a long script is kept, so that
   * it is not copied again for each of its statements.
   */
  addressOf(text: Uint8Array, offset: number): Pointer {
    if (this.#script?.text === text) return this.#script.at + offset;
    const isLong = text.length - offset >= SCRATCH_BYTES;
    const start = isLong ? 0 : offset;
    const nul = text.indexOf(0, start);
    if (nul >= 0) throw sqliteError(SQLITE.ERROR, 'the SQL contains a NUL character', nul);
    const library = this.#library;
    const at = isLong ? library.allocate(text.length + 1) : library.scratch;
    library.bytes.set(start === 0 ? text : text.subarray(start), at);
    library.bytes[at + text.length - start] = 0;
    if (!isLong) return at;
    this.free();
    this.#script = { text, at };
    return at + offset;
  }

  /** Frees the copy of a long SQL script that was kept in the WASM heap, if there is one. */
  free(): void {
    if (this.#script !== undefined) this.#library.exports.sqlite3_free(this.#script.at);
    this.#script = undefined;
  }
}
