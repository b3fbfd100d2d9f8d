import { assert, QuorateError, SQLITE } from '../../../common/base/index.ts';
import { quoteText, type Rename } from '../../../common/sql/index.ts';
import {
  ForkStore,
  type PageMemory,
  type PageSource,
  type Pin,
  type Version,
} from '../../pages/index.ts';
import type { Execution } from '../execution.ts';
import { LOCK } from '../file-handle.ts';
import { NestedQuery, SqlError } from '../nested-query.ts';
import { type RenamedSequence, renamedSequences } from '../row-log/old-sequences.ts';
import { executeUnchecked, type PlainConnection } from '../statements/plain-connection.ts';
import { sqliteError } from '../wasm/sqlite-library.ts';
import { undoingStatements } from './undo-renames.ts';

/** A view that exists only beside the old names. SQLite drops a parsed schema as a whole, so it loses both together. */
const MARKER = '__quorate_old_names';
const DBCONFIG_DEFENSIVE = 1010;
/** Masks that turn the change number of a version into one that no version of the database has at that time. */
const FOREIGN_CHANGES = [0x8000_0000, 0xc000_0000];

/**
 * Makes one connection use the names that tables and columns had before some renames, over the real pages (E10).
 *
 * Names exist only in the text of the schema. So the renames are undone on a private fork, whose schema cookie is then
 * set back. The connection parses the schema of that fork and returns to the real pages. SQLite keeps a parsed schema
 * while the cookie is the same, and both schemas have the same b-trees with the same columns.
 */
export class OldSchema {
  readonly #connection: PlainConnection;
  readonly #undone: readonly Rename[];
  readonly #more: readonly string[];
  /** Schema cookie of the version for which the old names were loaded; undefined = they are known to be lost. */
  #loadedFor: number | undefined;
  #sequences: readonly RenamedSequence[] = [];

  /** `more` are further statements that change the schema of the fork. */
  constructor(
    connection: PlainConnection,
    undone: readonly Rename[],
    more: readonly string[] = [],
  ) {
    this.#more = more;
    this.#connection = connection;
    this.#undone = undone;
  }

  /**
   * Asks SQLite whether it still has the old names. It silently returns to the stored schema after a change of the
   * schema, after VACUUM, and after a rollback of any DDL, even that of a temporary table.
   */
  isLoaded(): boolean {
    if (this.#loadedFor === undefined) return false;
    if (this.#isCurrent() && hasMarker(this.#connection)) return true;
    this.unload();
    return false;
  }

  /** The renames that are undone in the schema which SQLite has now. Unlike `isLoaded`, this changes nothing. */
  undoneNow(): readonly Rename[] {
    return this.#loadedFor !== undefined && hasMarker(this.#connection) ? this.#undone : [];
  }

  /** The AUTOINCREMENT counters that SQLite now seeks under another name than the stored one. */
  sequencesNow(): readonly RenamedSequence[] {
    return this.#sequences.length > 0 && this.undoneNow().length > 0 ? this.#sequences : [];
  }

  #isCurrent(): boolean {
    const { file } = this.#connection;
    return this.#loadedFor === file.visible.schema && this.#loadedFor === file.schema;
  }

  /** Returns the connection to the stored names. */
  unload(): void {
    this.#loadedFor = undefined;
    this.#connection.forgetSchema();
  }

  /**
   * Loads the old names, unless they were loaded for this schema already. Does nothing once a transaction has read,
   * since SQLite then holds on to the page where the schema begins. Throws SQLite's error if a rename cannot be undone.
   */
  load(): void {
    const connection = this.#connection;
    const { file } = connection;
    if (file.lock !== LOCK.none || (this.#loadedFor !== undefined && this.#isCurrent())) return;
    this.unload();
    withVisibleVersion(connection, (pin) => {
      const fork = this.#undo(pin);
      // SQLite keeps its cached pages while the change number stays the same. So the fork needs a number that differs
      // from that of the real pages, and from that of the previous fork, in case nothing was read in between.
      const mask = FOREIGN_CHANGES[file.sourceSwitches % FOREIGN_CHANGES.length];
      const version = { ...fork.head, change: (pin.version.change ^ mask) >>> 0 };
      file.withSource(fixedSource(fork.memory, version, pin), () => {
        assert(hasMarker(connection), 'the old names were not loaded');
      });
      file.schema = version.schema;
      this.#loadedFor = version.schema;
    });
  }

  /** Returns a private copy of a version that has the old names, the marker, and the same schema cookie. */
  #undo(pin: Pin): ForkStore {
    const fork = forkOf(this.#connection);
    fork.begin(pin.version, pin);
    const helper = this.#connection.openHelper(fork);
    try {
      helper.library.configure(helper.db, DBCONFIG_DEFENSIVE, 0);
      this.#sequences = renamedSequences(helper, this.#undone);
      const steps = [
        // With a writable schema, ALTER TABLE passes over a broken view instead of failing.
        'pragma writable_schema = on',
        'begin',
        ...undoingStatements(helper, this.#undone),
        ...renamingStatistics(helper, this.#undone),
        ...this.#more,
        `create view ${MARKER} as select 1`,
        `pragma schema_version = ${pin.version.schema | 0}`,
        'commit',
        'pragma writable_schema = reset',
        `select 1 from ${MARKER}`,
      ];
      executeUnchecked(helper, steps.join(';\n'));
    } catch (error) {
      if (error instanceof SqlError) throw helper.errorOf(error.code);
      // ALTER TABLE then also accepts a name that is taken. SQLite calls the resulting schema of the fork corrupt.
      const isTaken = error instanceof QuorateError && error.code === 'SQLITE_CORRUPT';
      throw isTaken ? sqliteError(SQLITE.ERROR, error.message) : error;
    } finally {
      helper.close();
    }
    return fork;
  }
}

/** Whether the schema that SQLite has parsed, or parses now, has the marker. */
function hasMarker(connection: Execution): boolean {
  const { library, file, db } = connection;
  const code = file.unchecked(() => library.prepare(db, `select 1 from main.${MARKER}`));
  if (code === SQLITE.OK) library.exports.sqlite3_finalize(library.words[library.out >> 2]);
  else if (code !== SQLITE.ERROR) throw connection.errorOf(code);
  return code === SQLITE.OK;
}

/** Calls `work` with a pin of the version that the connection reads now, or would read next. */
export function withVisibleVersion<T>({ file }: Execution, work: (pin: Pin) => T): T {
  const held = file.pin ?? file.next;
  if (held !== undefined) return work(held);
  const head = file.policy === 'head' ? file.store : undefined;
  const pin = head?.pinHead() ?? file.source.pinPublished();
  try {
    return work(pin);
  } finally {
    file.source.release(pin);
  }
}

/** Returns an unused fork over the memory that a connection reads. */
export function forkOf({ file }: Execution): ForkStore {
  // A fork tells the pages below it by their negative entries. The connection may itself read a fork, whose entries
  // have both signs, so they are folded into positive numbers.
  const { memory } = file.source;
  const fold = (entry: number): number => (entry < 0 ? -2 * entry - 1 : 2 * entry);
  const unfold = (entry: number): number => (entry % 2 === 1 ? -(entry + 1) / 2 : entry / 2);
  return new ForkStore({
    find: (root, pageNumber) => fold(memory.find(root, pageNumber)),
    page: (entry) => memory.page(unfold(entry)),
    copy: (entry, target, offset) => memory.copy(unfold(entry), target, offset),
    pageIn: (root, pageNumber) => memory.pageIn(root, pageNumber),
  });
}

/** Returns a read-only source with a single version, which is readable as long as the pin `below` is. */
function fixedSource(memory: PageMemory, version: Version, below: Pin): PageSource {
  const pin: Pin = {
    version,
    writes: false,
    get usable(): boolean {
      return below.usable;
    },
  };
  return {
    memory,
    published: version,
    pinPublished: () => pin,
    release: () => undefined,
    isNewest: () => true,
    isHead: () => true,
  };
}

/** ALTER TABLE leaves a table's statistics under the name that it had. */
function renamingStatistics(helper: Execution, renames: readonly Rename[]): string[] {
  const exists = "select 1 from main.sqlite_schema where name = 'sqlite_stat1'";
  if (NestedQuery.texts(helper, exists).length === 0) return [];
  return renames
    .filter(({ table }) => table === undefined)
    .map(({ from, to }) => {
      const old = quoteText(from);
      return `update main.sqlite_stat1 set tbl = ${old}, idx = iif(idx = tbl, ${old}, idx)
        where tbl = ${quoteText(to)} collate nocase`;
    });
}
