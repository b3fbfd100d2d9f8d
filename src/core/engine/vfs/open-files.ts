import { must } from '../../../common/base/index.ts';
import type { Pointer } from '../wasm/sqlite-exports.ts';
import type { SqliteLibrary } from '../wasm/sqlite-library.ts';

/** Size of our sqlite3_file struct: the pointer to its methods, and the file's id. */
export const FILE_BYTES = 8;

/** Finds the object behind a sqlite3_file struct. A `Map` would be slow, since each transaction opens a journal. */
export class OpenFiles<File> {
  readonly #library: SqliteLibrary;
  readonly #files: (File | undefined)[] = [];
  readonly #freeIds: number[] = [];

  constructor(library: SqliteLibrary) {
    this.#library = library;
  }

  /** Initializes the struct at address `at`. */
  open(at: Pointer, methods: Pointer, file: File): void {
    const { words } = this.#library;
    const id = this.#freeIds.pop() ?? this.#files.length;
    this.#files[id] = file;
    words[at >> 2] = methods;
    words[(at + 4) >> 2] = id;
  }

  get(at: Pointer): File {
    return must(this.#files[this.#library.words[(at + 4) >> 2]], 'the file is not open');
  }

  /** Forgets all files, and returns them. */
  closeAll(): readonly File[] {
    return this.#files.splice(0).filter((file) => file !== undefined);
  }

  /** Forgets a file, and returns it. */
  close(at: Pointer): File {
    const file = this.get(at);
    const id = this.#library.words[(at + 4) >> 2];
    this.#files[id] = undefined;
    this.#freeIds.push(id);
    return file;
  }
}
