import {
  assert,
  LIMITS,
  must,
  PAGE_SIZE_BYTES,
  QuorateError,
  SQLITE,
} from '../../../common/base/index.ts';
import { answerPragma, foldCase } from '../../../common/sql/index.ts';
import { writeProblem } from '../../pages/index.ts';
import { type FileHandle, type FileRefusal, LOCK } from '../file-handle.ts';
import type { EngineOptions } from '../options.ts';
import type { Pointer } from '../wasm/sqlite-exports.ts';
import type { SqliteLibrary } from '../wasm/sqlite-library.ts';
import { OpenFiles } from './open-files.ts';
import { registerVfs, VFS_NAME } from './register-vfs.ts';
import { commitRefusal, growthRefusal, Quota } from './size-limits.ts';
import { TemporaryFiles } from './temporary-files.ts';

const FCNTL_PRAGMA = 14;
const FCNTL_SYNC = 21;
const FCNTL_COMMIT_PHASETWO = 22;
/** Flags for sqlite3_open_v2: SQLITE_OPEN_READWRITE | CREATE | NOMUTEX. */
const OPEN_FLAGS = 2 | 4 | 0x8000;
const OPEN_MAIN_DB = 0x100;
const OPEN_MAIN_JOURNAL = 0x800;
/** xOpen flags of sorts, temporary tables and savepoints: TEMP_DB | TRANSIENT_DB | TEMP_JOURNAL | SUBJOURNAL. */
const OPEN_TEMPORARY = 0x3600;
/** POWERSAFE_OVERWRITE | SUBPAGE_READ: SQLite need not journal whole sectors, and may read parts of pages. */
const DEVICE_CHARACTERISTICS = 0x9000;
const SECTOR_BYTES = 512;
const LETTER_E = 0x65;
const LETTER_X = 0x78;

/** Offsets of the header's journal mode bytes. They are stored as "WAL", but shown to SQLite as "rollback journal". */
const FORMAT_BYTES = [18, 19] as const;
/** Offsets of two fields in the database header: the change counter and the version-valid-for number. */
const COUNTER_BYTES = [24, 25, 26, 27, 92, 93, 94, 95] as const;
const VERSION_VALID_FOR = 92;
/** Header bytes that SQLite sees differently from how they are stored. */
const HIDDEN_BYTES = new Set<number>([...FORMAT_BYTES, ...COUNTER_BYTES]);
const CONTENT = 100;

const TOO_LARGE: FileRefusal = {
  code: 'TX_TOO_LARGE',
  message: 'the transaction is too large',
  codes: [SQLITE.FULL],
};
const TOO_OLD: FileRefusal = {
  code: 'SNAPSHOT_TOO_OLD',
  message:
    'the snapshot that this transaction was reading was discarded to free memory: retry, and keep read transactions short',
  codes: [SQLITE.ABORT],
  retryable: true,
};

function damaging(problem: string): FileRefusal {
  const message = `the transaction would damage the database: ${problem}`;
  return { code: 'SQLITE_CORRUPT', message, codes: [SQLITE.CORRUPT, SQLITE.IOERR] };
}

/**
 * The SQLite VFS that serves databases from Quorate's page stores: one per WASM instance, in rollback-journal mode.
 * Each journal is a temporary file that ends with its transaction. Written pages collect in a write set, private to the
 * transaction. COMMIT calls xFileControl twice: at SYNC it can still be refused, and at COMMIT_PHASETWO the write set
 * becomes the newest database version. Unlocking without these calls is a rollback, so early page writes are safe.
 *
 * A write transaction is refused only with I/O errors or "disk full" (E9), because SQLite also uses the file during the
 * rollback, and if that fails, it clears its cache only after these codes. After any other code the transaction's pages
 * would stay in the cache, and a later commit would include them.
 *
 * This class is long because SQLite calls its functions in sequence, and each depends on the state that the previous one
 * left. Time and randomness are injected, so that the same inputs give the same pages (E8).
 */
export class PageVfs {
  readonly #library: SqliteLibrary;
  /** Number of pages that a transaction may change (M13). */
  transactionPages = LIMITS.transactionBytes / PAGE_SIZE_BYTES;
  readonly quota = new Quota();
  readonly #files: OpenFiles<FileHandle>;
  #methods: Pointer = 0;
  readonly temporaryFiles: TemporaryFiles;
  #opening: FileHandle | undefined;

  constructor(library: SqliteLibrary, options: EngineOptions) {
    this.#library = library;
    this.#files = new OpenFiles(library);
    this.temporaryFiles = new TemporaryFiles(library, options.temporaryFile);
    this.#register(options);
  }

  /** Opens a connection whose database file is `handle`. Returns SQLite's result code; the connection is at `out`. */
  openDatabase(handle: FileHandle): number {
    const library = this.#library;
    const [name, vfs] = [library.constantText('database'), library.constantText(VFS_NAME)];
    assert(this.#opening === undefined, 'a database is opened while another is being opened');
    this.#opening = handle;
    try {
      return library.exports.sqlite3_open_v2(name, library.out, OPEN_FLAGS, vfs);
    } finally {
      this.#opening = undefined;
    }
  }

  // ---- files ----

  #open(name: Pointer, at: Pointer, flags: number): number {
    const handle = this.#opening;
    // A transaction's journal needs no limit, since it holds each page of the database at most once.
    if ((flags & OPEN_MAIN_JOURNAL) !== 0) return this.temporaryFiles.open(at);
    if ((flags & OPEN_TEMPORARY) !== 0) return this.temporaryFiles.openCounted(at);
    if (name === 0 || (flags & OPEN_MAIN_DB) === 0 || handle === undefined) return SQLITE.CANTOPEN;
    this.#opening = undefined;
    this.#files.open(at, this.#methods, handle);
    return SQLITE.OK;
  }

  #close(at: Pointer): number {
    this.#files.close(at).unlock(LOCK.none);
    return SQLITE.OK;
  }

  // ---- reading ----

  #read(at: Pointer, target: Pointer, count: number, offset: number): number {
    const file = this.#files.get(at);
    const { pin } = file;
    if (pin === undefined) {
      // SQLite reads the header without a lock when it opens the file. Serve that read from the committed version.
      file.pin = file.source.pinPublished();
      try {
        return this.#read(at, target, count, offset);
      } finally {
        file.unlock(LOCK.none);
      }
    }
    if (!pin.usable) {
      file.refusal = TOO_OLD;
      return SQLITE.ABORT;
    }
    if (file.hooks.pageRead?.() === true || file.isExhausted(this.#library, 'page')) {
      file.isInterrupted = true;
      return SQLITE.INTERRUPT;
    }
    const { writes } = pin;
    // Fail the read if the node has lost leadership, which discarded this transaction's write lock and changes.
    if (!writes && file.lock >= LOCK.reserved) return SQLITE.IOERR_READ;
    const { bytes } = this.#library;
    const pageNumber = Math.floor(offset / PAGE_SIZE_BYTES) + 1;
    const start = offset - (pageNumber - 1) * PAGE_SIZE_BYTES;
    if (start + count > PAGE_SIZE_BYTES) return SQLITE.IOERR_READ;
    const { version } = pin;
    let slot = 0;
    let size = version.pages;
    if (writes) {
      const set = must(file.store).writeSet;
      slot = set.find(pageNumber);
      size = set.pages;
      if (slot === 0 && pageNumber <= set.floor)
        slot = file.source.memory.find(version.root, pageNumber);
    } else slot = file.source.memory.find(version.root, pageNumber);
    if (slot === 0 || pageNumber > size) {
      bytes.fill(0, target, target + count);
      return pageNumber > size ? SQLITE.IOERR_SHORT_READ : SQLITE.OK;
    }
    const { memory } = file.source;
    if (count === PAGE_SIZE_BYTES) memory.copy(slot, bytes, target);
    else bytes.set(memory.page(slot).subarray(start, start + count), target);
    if (pageNumber === 1) patchHeader(bytes, version.change, target, start, count);
    return SQLITE.OK;
  }

  #fileSize(at: Pointer, out: Pointer): number {
    const file = this.#files.get(at);
    const { pin, source } = file;
    const seen = pin?.writes ? must(file.store).writeSet : (pin?.version ?? source.published);
    const { words } = this.#library;
    const size = seen.pages * PAGE_SIZE_BYTES;
    words[out >> 2] = size | 0;
    words[(out + 4) >> 2] = Math.floor(size / 2 ** 32);
    return SQLITE.OK;
  }

  // ---- writing ----

  #write(at: Pointer, source: Pointer, count: number, offset: number): number {
    const file = this.#files.get(at);
    if (!file.pin?.writes) return SQLITE.IOERR_WRITE;
    const pageNumber = Math.floor(offset / PAGE_SIZE_BYTES) + 1;
    if (count !== PAGE_SIZE_BYTES || offset % PAGE_SIZE_BYTES !== 0) return SQLITE.IOERR_WRITE;
    const refusal = growthRefusal(file, pageNumber, this.quota);
    if (refusal !== undefined) return this.#refuse(file, SQLITE.FULL, refusal);
    const set = must(file.store).writeSet;
    file.dirty = true;
    if (pageNumber === 1 && set.find(1) === 0 && this.#isPageOneUnchanged(file, source)) {
      return SQLITE.OK;
    }
    if (set.numbers.length >= this.transactionPages && set.find(pageNumber) === 0) {
      return this.#refuse(file, SQLITE.FULL, TOO_LARGE);
    }
    const { bytes } = this.#library;
    try {
      if (pageNumber === 1) set.put(1, storedPageOne(bytes, source), 0);
      else set.put(pageNumber, bytes, source);
    } catch (error) {
      if (error instanceof QuorateError) return this.#refuse(file, SQLITE.IOERR_NOMEM);
      throw error;
    }
    return SQLITE.OK;
  }

  /** Fails a write so that SQLite rolls back, even in a flush, which would leave an oversized transaction open (E5). */
  #refuse(file: FileHandle, code: number, refusal = file.refusal): number {
    file.refusal = refusal;
    file.flushing = false;
    return code;
  }

  /** Whether a write of page 1 changes nothing but the header's change counters, and so need not be replicated. */
  #isPageOneUnchanged(file: FileHandle, source: Pointer): boolean {
    const { memory } = file.source;
    const slot = memory.find(must(file.pin).version.root, 1);
    if (slot === 0) return false;
    const { bytes, buffer } = this.#library;
    const page = memory.page(slot);
    // For these few bytes, a loop is faster than a call of `Buffer.compare`.
    for (let i = 0; i < VERSION_VALID_FOR; i++) {
      if (page[i] !== bytes[source + i] && !HIDDEN_BYTES.has(i)) return false;
    }
    return (
      buffer.compare(page, CONTENT, PAGE_SIZE_BYTES, source + CONTENT, source + PAGE_SIZE_BYTES) ===
      0
    );
  }

  #truncate(at: Pointer, size: number): number {
    const file = this.#files.get(at);
    if (!file.pin?.writes) return SQLITE.IOERR_WRITE;
    file.dirty = true;
    must(file.store).writeSet.truncate(Math.ceil(size / PAGE_SIZE_BYTES));
    return SQLITE.OK;
  }

  // ---- locks ----

  #lock(at: Pointer, level: number): number {
    const file = this.#files.get(at);
    if (level <= file.lock) return SQLITE.OK;
    if (file.lock === LOCK.none) {
      try {
        file.pinNow();
      } catch (error) {
        if (error instanceof QuorateError) return SQLITE.BUSY;
        throw error;
      }
      file.lock = LOCK.shared;
    }
    if (level >= LOCK.reserved && file.lock < LOCK.reserved) {
      if (file.store === undefined) return SQLITE.READONLY;
      const answer = file.store.beginWrite(must(file.pin));
      if (answer === 'busy') return SQLITE.BUSY;
      if (answer === 'stale') return SQLITE.BUSY_SNAPSHOT;
    }
    file.lock = level;
    return SQLITE.OK;
  }

  // ---- commit ----

  /** The last chance to refuse a commit, as after a lost write lock (E1, E4). The code reaches the caller unchanged. */
  #beforeCommit(file: FileHandle): number {
    if (!file.pin?.writes) return file.lock >= LOCK.reserved ? SQLITE.IOERR_WRITE : SQLITE.OK;
    if (!file.dirty) return SQLITE.OK;
    const store = must(file.store);
    const set = store.writeSet;
    // A database without pages means that this sync belongs to a rollback, not a commit, so there is nothing to check.
    if (set.pages === 0) return SQLITE.OK;
    // Pages by which the database grows go into the log entry even if unwritten, so they count for the limit (M10).
    const growth = set.pages - must(file.pin).version.pages;
    if (Math.max(set.numbers.length, growth) > this.transactionPages) {
      return this.#refuse(file, SQLITE.FULL, TOO_LARGE);
    }
    const refusal = commitRefusal(file, this.quota);
    if (refusal !== undefined) return this.#refuse(file, SQLITE.FULL, refusal);
    // Check the written pages for corruption, but not the size: SQLite truncates a shrinking database only later.
    const problem = writeProblem(store, false);
    if (problem !== undefined) return this.#refuse(file, SQLITE.IOERR_WRITE, damaging(problem));
    // This COMMIT was run only to make SQLite write out its cached pages. BUSY keeps the transaction open.
    if (file.flushing) return SQLITE.BUSY;
    const code = file.hooks.beforeCommit?.() ?? SQLITE.OK;
    assert(
      code === SQLITE.OK || (code & 255) === SQLITE.IOERR,
      () => `a commit was refused with code ${code}, which is not an I/O error`,
    );
    return code;
  }

  #commit(file: FileHandle): number {
    if (!file.dirty) return SQLITE.OK;
    const { pin } = file;
    if (!pin?.writes) return SQLITE.IOERR_WRITE;
    const store = must(file.store);
    const problem = writeProblem(store, true);
    if (problem !== undefined) return this.#refuse(file, SQLITE.IOERR_WRITE, damaging(problem));
    const changed = store.commit(pin);
    this.#library.faults?.strikes('commit');
    file.dirty = false;
    file.schema = pin.version.schema;
    file.hooks.committed?.(changed);
    return SQLITE.OK;
  }

  #fileControl(at: Pointer, operation: number, argument: Pointer): number {
    switch (operation) {
      case FCNTL_SYNC:
        return this.#beforeCommit(this.#files.get(at));
      case FCNTL_COMMIT_PHASETWO:
        return this.#commit(this.#files.get(at));
      case FCNTL_PRAGMA:
        return this.#pragma(this.#files.get(at), argument);
      default:
        return SQLITE.NOTFOUND;
    }
  }

  /** `argument` points to { result, name, argument } (SQLITE_FCNTL_PRAGMA). */
  #pragma(file: FileHandle, argument: Pointer): number {
    if (file.configuring) return SQLITE.NOTFOUND;
    const library = this.#library;
    const { bytes, words } = library;
    const name = words[(argument >> 2) + 1];
    const value = words[(argument >> 2) + 2];
    // Pass on the internal pragma `experimental_…`, which SQLite 3.54 sends before every write transaction.
    if (bytes[name] === LETTER_E && bytes[name + 1] === LETTER_X) return SQLITE.NOTFOUND;
    const text = foldCase(library.text(name));
    const given = value === 0 ? undefined : library.text(value);
    const answer = file.hooks.pragma?.(text, given) ?? answerPragma(text, given);
    if (answer === undefined) return SQLITE.NOTFOUND;
    file.answer = answer;
    // This result is used by `SELECT * FROM pragma_journal_mode`. A plain PRAGMA is instead replaced with a SELECT.
    const [first] = Object.values(answer);
    if (first !== undefined) {
      const at = library.allocateText(String(first));
      library.words[argument >> 2] = at;
    }
    return SQLITE.OK;
  }

  // ---- registration ----

  #register(options: EngineOptions): void {
    const library = this.#library;
    /** For the methods that change the page store. */
    const changing = (signature: string, call: (...args: number[]) => number): number =>
      library.guardedFunction(signature, call, { isContained: false });
    const methods = [
      1,
      changing('ii', this.#close.bind(this)),
      library.guardedFunction('iiiik', this.#read.bind(this)),
      changing('iiiik', this.#write.bind(this)),
      changing('iik', this.#truncate.bind(this)),
      library.tableFunction('iii', () => SQLITE.OK),
      library.guardedFunction('iii', this.#fileSize.bind(this)),
      changing('iii', this.#lock.bind(this)),
      changing('iii', (at, level) => {
        this.#files.get(at).unlock(level);
        return SQLITE.OK;
      }),
      library.guardedFunction('iii', (at, out) => {
        library.words[out >> 2] = this.#files.get(at).store?.hasWriter === true ? 1 : 0;
        return SQLITE.OK;
      }),
      changing('iiii', this.#fileControl.bind(this)),
      library.tableFunction('ii', () => SECTOR_BYTES),
      library.tableFunction('ii', () => DEVICE_CHARACTERISTICS),
    ];
    this.#methods = library.allocateStruct(methods);
    registerVfs(library, options, {
      open: this.#open.bind(this),
      remove: () => undefined,
      exists: () => false,
    });
  }
}

const pageOne = new Uint8Array(PAGE_SIZE_BYTES);

/** Returns page 1 as it is stored, valid until the next call. It cannot be patched later, since it may go to a file. */
function storedPageOne(bytes: Uint8Array, source: Pointer): Uint8Array {
  pageOne.set(bytes.subarray(source, source + PAGE_SIZE_BYTES));
  for (const i of FORMAT_BYTES) pageOne[i] = 2;
  return pageOne;
}

/**
 * Patches the database header as SQLite reads it: sets rollback-journal mode, and puts the version's commit count into
 * both change counters, so that SQLite drops its cache when the version differs. The read may be partial (E2).
 */
function patchHeader(
  bytes: Uint8Array,
  change: number,
  target: Pointer,
  start: number,
  count: number,
): void {
  const header = target - start;
  const end = start + count;
  for (const i of FORMAT_BYTES) if (i >= start && i < end) bytes[header + i] = 1;
  for (const i of COUNTER_BYTES) {
    // The header's two change counters are big-endian and 4-byte aligned, so `i % 4` is the byte within a counter.
    if (i >= start && i < end) bytes[header + i] = (change >>> (24 - 8 * (i % 4))) & 255;
  }
}
