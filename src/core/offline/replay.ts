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

/** A position in the log: the number of a segment in `Replay.files`, and a byte offset in that segment. */
export interface LogPlace {
  readonly file: number;
  readonly offset: number;
}

/** Place of a page image in the log, or the image itself. */
export type PagePlace = LogPlace | Uint8Array;

/** Packs a file number and an offset into one number. Every offset in a segment is smaller than this. */
const FILE_FACTOR = 2 ** 33;

/** A database as snapshot and log define it: its size and where each changed page is. Log pages stay on disk. */
export class StoredDatabase {
  readonly name: string;
  pages = 0;
  /** Number of leading pages that come from the snapshot, except where the log has a newer image (see `place`). */
  snapshotPages = 0;
  readonly #places = new Map<number, number>();
  /** Pages in the WAL part of a snapshot from old C nodes, in any order. */
  readonly #images = new Map<number, Uint8Array>();

  constructor(name: string) {
    this.name = name;
  }

  /** Records a page from the snapshot's WAL part, which overrides the page in its main part. */
  replace(pageNumber: number, image: Uint8Array): void {
    this.#images.set(pageNumber, image);
  }

  written(pageNumber: number, { file, offset }: LogPlace): void {
    this.#places.set(pageNumber, file * FILE_FACTOR + offset);
  }

  /** Sets the size. Pages beyond the new end are discarded, and do not come back if the database grows again. */
  resize(pages: number): void {
    if (pages < this.pages) {
      this.snapshotPages = Math.min(this.snapshotPages, pages);
      for (const places of [this.#places, this.#images]) {
        for (const number of [...places.keys()]) if (number > pages) places.delete(number);
      }
    }
    this.pages = pages;
  }

  /** Returns where a page's newest image is; undefined = in the snapshot, or empty if the snapshot lacks the page. */
  place(pageNumber: number): PagePlace | undefined {
    const place = this.#places.get(pageNumber);
    if (place === undefined) return this.#images.get(pageNumber);
    return { file: Math.floor(place / FILE_FACTOR), offset: place % FILE_FACTOR };
  }
}

/** Collects the pages of transactions that span several entries (fsm.md §2.3). `Page` says where a page is. */
export class TransactionParts<Page> {
  #database: string | undefined;
  #pages: Page[] = [];

  /** A new leadership has begun, so the rest of an unfinished transaction will never come. */
  drop(): void {
    this.#database = undefined;
    this.#pages = [];
  }

  /** Adds an entry. Returns the transaction's pages at its last entry. Throws DecodeError if an entry is missing. */
  add(command: FramesCommand, pages: readonly Page[]): readonly Page[] | undefined {
    const { database, before, isLast } = command;
    if (before === 0 && (!isLast || this.#database === database)) this.drop();
    const gathered = this.#database === database ? this.#pages : [];
    if (gathered.length !== before) {
      throw new DecodeError(
        `it follows ${before} pages of its transaction, not ${gathered.length}`,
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

/** Finds the databases of a directory and the places of their pages, as the state machine would (fsm.md §4, §5). */
export class Replay implements SnapshotSink {
  /** Names of the segment files that were read. `LogPlace.file` is an index into this list. */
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
  readonly #parts = new TransactionParts<LogPlace & { readonly number: number }>();
  /** True if the log conflicts with the snapshot and is ignored: an interrupted installation left it behind (S14). */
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
      throw new QuorateError('MALFORMED', `entry ${index} cannot be understood: ${error.message}`);
    }
  }

  #write(command: FramesCommand, bytes: Uint8Array): void {
    const { database: name, images, pageNumbers } = command;
    const file = this.files.length - 1;
    const start = images.byteOffset - bytes.byteOffset;
    const written = Array.from(pageNumbers, (number, i) => {
      return { number, file, offset: start + i * PAGE_SIZE_BYTES };
    });
    const all = this.#parts.add(command, written);
    if (all === undefined) return;
    const database = this.#databases.get(name) ?? new StoredDatabase(name);
    const { pages, deleted } = sizeAfterUpdate(command, database.pages);
    if (deleted) {
      this.#databases.delete(name);
      return;
    }
    database.resize(pages);
    for (const page of all) if (page.number <= pages) database.written(page.number, page);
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
      else database.replace(number, image.slice());
    },
    end(pages) {
      if (stated > pages) throw new DecodeError(`${database.name} has ${pages} of ${stated} pages`);
      database.pages = pages;
      // A size of 0 means that the database was deleted when the snapshot was taken, but not removed yet.
      database.resize(stated);
      database.snapshotPages = Math.min(database.snapshotPages, stated);
      complete(database);
    },
  });
}
