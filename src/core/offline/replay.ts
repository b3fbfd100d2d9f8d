import {
  DecodeError,
  decodeConfiguration,
  type Entry,
  type Member,
  PAGE_SIZE_BYTES,
  QuorateError,
} from '../../common/base/index.ts';
import { decodeCommand, type FramesCommand, SnapshotDecoder } from '../../common/wire/index.ts';
import type { SnapshotSink, StoredSnapshot } from '../log/index.ts';
import { headerPages, sizeAfterUpdate } from '../pages/index.ts';

/** A page's content, or a number that says where the content is. */
export type PageLocation = Uint8Array | number;

export interface WrittenPage {
  readonly number: number;
  readonly location: PageLocation;
}

/** A page's position in the log is one number: its file's index in `Replay.files` × this factor + its byte offset. */
export const FILE_FACTOR = 2 ** 33;

/** A database found in a data directory: its size, and where the log holds pages that are newer than the snapshot. */
export class StoredDatabase {
  readonly name: string;
  pages = 0;
  /** Number of leading pages that come from the snapshot, except where the log has a newer image (see `places`). */
  snapshotPages = 0;
  /** Newest image of each changed page: its place in the log, or its content from the WAL part of a C snapshot. */
  readonly places = new Map<number, PageLocation>();

  constructor(name: string) {
    this.name = name;
  }

  /** Sets the size. Pages beyond the new end are discarded, and do not come back if the database grows again. */
  resize(pages: number): void {
    if (pages < this.pages) {
      this.snapshotPages = Math.min(this.snapshotPages, pages);
      for (const number of this.places.keys()) if (number > pages) this.places.delete(number);
    }
    this.pages = pages;
  }
}

/** Collects the pages of transactions that span several entries (fsm.md §2.3). */
export class TransactionParts {
  #database: string | undefined;
  #pages: WrittenPage[] = [];

  /** A new leadership has begun, so the rest of an unfinished transaction will never come. */
  drop(): void {
    this.#database = undefined;
    this.#pages = [];
  }

  /** Adds an entry. Returns the transaction's pages at its last entry. Throws DecodeError if an entry is missing. */
  add(command: FramesCommand, locationOf: (i: number) => PageLocation): WrittenPage[] | undefined {
    const { database, before, isLast, pageNumbers } = command;
    const pages = Array.from(pageNumbers, (number, i) => ({ number, location: locationOf(i) }));
    if (before === 0 && (!isLast || this.#database === database)) this.drop();
    const gathered = this.#database === database ? this.#pages : [];
    if (gathered.length !== before) {
      throw new DecodeError(
        `the entry continues a transaction after ${before} pages, but the earlier entries hold ${gathered.length} pages of that transaction`,
      );
    }
    if (isLast && before === 0) return pages;
    for (const page of pages) gathered.push(page);
    this.#database = database;
    this.#pages = gathered;
    if (!isLast) return undefined;
    this.drop();
    return gathered;
  }
}

/** Replays a data directory's snapshot and log to find its databases and where each page is stored (fsm.md §4, §5). */
export class Replay implements SnapshotSink {
  /** Names of the segment files that were read, in order. */
  readonly files: string[] = [];
  /** Configurations in the snapshot and in the log after it, newest last. */
  readonly configurations: { readonly index: number; readonly members: readonly Member[] }[] = [];
  /** The snapshot with which the log begins. */
  snapshot: StoredSnapshot | undefined;
  readonly #end: number;
  #databases = new Map<string, StoredDatabase>();
  #decoder: SnapshotDecoder | undefined;
  /** Index of the last entry that is reflected in `databases`. */
  applied = 0;
  readonly #parts = new TransactionParts();
  /** True if the log is ignored: it conflicts with the snapshot, whose installation was interrupted (S14). */
  #isReplaced = false;

  constructor(end: number = Number.POSITIVE_INFINITY) {
    this.#end = end;
  }

  /** The databases: first those of the snapshot in its order, then the others in the order of their creation. */
  get databases(): readonly StoredDatabase[] {
    return [...this.#databases.values()];
  }

  begin(): void {
    this.#databases = new Map();
    this.#decoder = snapshotReader((database) => {
      if (database.pages > 0) this.#databases.set(database.name, database);
    });
  }

  async chunk(bytes: Uint8Array): Promise<void> {
    this.#decoder?.write(bytes);
  }

  logBegins(snapshot: StoredSnapshot | undefined): void {
    this.snapshot = snapshot;
    if (snapshot === undefined) this.#databases = new Map();
    else {
      const { members } = snapshot.configuration;
      this.configurations.push({ index: snapshot.configurationIndex, members });
      this.applied = snapshot.index;
    }
  }

  segment(name: string, first: number, entries: readonly Entry[], bytes: Uint8Array): void {
    this.files.push(name);
    const { index, term } = this.snapshot ?? { index: 0, term: 0 };
    const covered = entries[index - first];
    if (covered !== undefined && covered.term !== term) this.#isReplaced = true;
    if (this.#isReplaced) return;
    for (const [i, entry] of entries.entries()) {
      const index = first + i;
      if (index <= this.applied || index > this.#end) continue;
      this.#apply(index, entry, bytes);
      this.applied = index;
    }
  }

  #apply(index: number, { type, data }: Entry, bytes: Uint8Array): void {
    if (type === 'barrier') this.#parts.drop();
    try {
      if (type === 'configuration') {
        this.configurations.push({ index, members: decodeConfiguration(data).members });
      }
      if (type !== 'command') return;
      const command = decodeCommand(data);
      if (command.kind === 'frames') this.#write(command, bytes);
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      throw new QuorateError('MALFORMED', `log entry ${index} cannot be decoded: ${error.message}`);
    }
  }

  #write(command: FramesCommand, bytes: Uint8Array): void {
    const { database: name, images } = command;
    const start = (this.files.length - 1) * FILE_FACTOR + images.byteOffset - bytes.byteOffset;
    const all = this.#parts.add(command, (i) => start + i * PAGE_SIZE_BYTES);
    if (all === undefined) return;
    const database = this.#databases.get(name) ?? new StoredDatabase(name);
    const { pages, deleted } = sizeAfterUpdate(command, database.pages);
    if (deleted) {
      this.#databases.delete(name);
      return;
    }
    database.resize(pages);
    for (const { number, location } of all)
      if (number <= pages) database.places.set(number, location);
    this.#databases.set(name, database);
  }
}

function snapshotReader(complete: (database: StoredDatabase) => void): SnapshotDecoder {
  let database = new StoredDatabase('');
  let stated = 0;
  return new SnapshotDecoder({
    database(name) {
      database = new StoredDatabase(name);
    },
    page(number, image) {
      if (number === 1) stated = headerPages(image);
      if (number === database.snapshotPages + 1) database.snapshotPages = number;
      else database.places.set(number, image.slice());
    },
    end(pages) {
      if (stated > pages)
        throw new DecodeError(
          `the database ${database.name} has only ${pages} of its ${stated} pages`,
        );
      database.pages = pages;
      // A size of 0 means that the database was deleted when the snapshot was taken, but not removed yet.
      database.resize(stated);
      database.snapshotPages = Math.min(database.snapshotPages, stated);
      complete(database);
    },
  });
}
