import { sha256 } from '@noble/hashes/sha2.js';
import {
  type HashFactory,
  type LogIndex,
  logIndex,
  type Port,
} from '../../../common/base/index.ts';
import type { ReadStoredPage } from '../../../common/cluster/index.ts';
import type { ConnectionHooks } from '../../engine/index.ts';
import { headerTextEncoding, PageStore, SlotArena } from '../../pages/index.ts';
import type { Decision, FromMachine, Observed, ToMachine } from '../messages.ts';
import { type LoopOptions, RequestLoop } from '../statement/request-loop.ts';
import { type DirectoryMessage, StoreDirectory } from '../store-directory.ts';
import { type DatabaseHost, MachineDatabase } from './machine-database.ts';
import { Members } from './members.ts';
import { SpaceLimit } from './space-limit.ts';
import { WriterSession } from './writer-session.ts';

export interface MachineOptions extends LoopOptions {
  /** The SQL thread's message channel to the consensus thread. */
  readonly port: Port<FromMachine, ToMachine>;
  /** One port to each reader on another thread, whose other end belongs to a `SharedDirectory`. */
  readonly readers?: readonly Pick<Port<DirectoryMessage, never>, 'post' | 'drain'>[];
  /** Memory for pages. By default the machine creates its own. */
  readonly arena?: SlotArena;
  /** The host's SHA-256, which is several times as fast as the default. */
  readonly sha256?: HashFactory;
  /** Reads pages that are only in the page file. */
  readonly readPlace?: ReadStoredPage | undefined;
}

/** What the parts of the machine share: databases, sessions, leadership and limits. */
export abstract class MachineState extends RequestLoop<WriterSession> implements DatabaseHost {
  readonly arena: SlotArena;
  readonly hooks: ConnectionHooks;
  readonly sha256: HashFactory;
  /** Databases for readers on this thread. Readers on other threads learn of them through `MachineOptions.readers`. */
  readonly directory: StoreDirectory;
  readonly port: Pick<Port<FromMachine, ToMachine>, 'post'>;
  readonly databases = new Map<string, MachineDatabase>();
  /** Databases that were created without pages, and may still have none (see `EmptyDatabases`). */
  readonly createdEmpty = new Set<MachineDatabase>();
  /** Databases with connections that stay open, the most recently used last. */
  readonly #connected = new Set<MachineDatabase>();
  /** Databases that may have changes not yet in a log entry. Saves the sealer from scanning all databases. */
  readonly unsealed = new Set<MachineDatabase>();
  /** Names of the UTF-16 databases that were already reported as unreadable for this SQLite build. */
  readonly #unreadable = new Set<string>();
  /** Number of the current period of leadership, in which writes may run; undefined = they may not run now. */
  epoch: number | undefined;
  applied: LogIndex = logIndex(0);
  /** The database, if any, whose multi-entry transaction has only some of its log entries committed. */
  unfinished: MachineDatabase | undefined;
  gateOpen = true;
  draining = false;
  readonly members = new Members(this.limits);
  readonly space: SpaceLimit;
  /** Raft events, such as commits and leadership changes, that must be handled before the next statement. */
  readonly decisions: Decision[] = [];
  /** Page stores of deleted or replaced databases that reader threads are still reading. */
  retired: readonly PageStore[] = [];
  /** Highest version number of any closed database. New ones continue from it, so no number names two versions. */
  #retiredChange = 0;

  constructor(options: MachineOptions) {
    super(options, { mayExceedDefaultLimit: false });
    const { port, temporaryFile } = options;
    this.arena = options.arena ?? new SlotArena();
    if (options.readPlace !== undefined) this.arena.readPlace = options.readPlace;
    this.arena.temporaryFile = temporaryFile;
    this.sha256 = options.sha256 ?? (() => sha256.create());
    this.directory = new StoreDirectory(options.readers ?? []);
    for (const part of this.arena.parts) this.directory.memory(part);
    this.arena.onPart = (part) => this.directory.memory(part);
    this.port = {
      post: (message, transfer) => {
        this.directory.send();
        port.post(message, transfer);
      },
    };
    this.space = new SpaceLimit(this.arena.usage, () => port.post({ kind: 'data-refused' }));
    this.hooks = {
      ...this.guard.hooks,
      sizeRefused: (change) => this.space.refusal(change, this.guard.running),
      definition: (sql) => this.members.definitionRefused(sql),
    };
    this.limitEngine();
  }

  /** Tries to take back the write lock that a session has borrowed. Returns true if the lock is now free. */
  abstract reclaimWriteLock(session: number, isPatient?: boolean): boolean;

  protected newSession(id: number): WriterSession {
    return new WriterSession(id);
  }

  protected releaseEngine(): boolean {
    for (const session of this.allSessions()) if (session.ownConnection !== undefined) return false;
    for (const database of this.databases.values()) database.forgetConnections();
    return true;
  }

  /** Sets the engine's size limits to values that all members can handle. */
  protected override limitEngine(): void {
    this.engine.transactionBytes = this.members.transactionBytes;
    this.engine.databasePages = this.members.databasePages;
  }

  connected(database: MachineDatabase): void {
    // Emptying a set reallocates it.
    if (this.#connected.size > 1) this.#connected.delete(database);
    this.#connected.add(database);
  }

  /** If memory is short, closes connections of the least recently used databases. Call only between statements. */
  closeUnused(): void {
    for (const database of this.#connected) {
      if (this.#connected.size <= 1 || !this.engine.isLowOnMemory) return;
      this.#connected.delete(database);
      database.closeIdle();
    }
  }

  /** Returns the database with this name, and creates it if it does not exist. */
  database(name: string): MachineDatabase {
    const known = this.databases.get(name);
    if (known !== undefined) return known;
    const created = this.install(name, new PageStore(this.arena, this.#retiredChange));
    this.createdEmpty.add(created);
    return created;
  }

  /** Removes a database, so that its name is unknown again. */
  remove(database: MachineDatabase): void {
    const { name, store } = database;
    this.engine.closeAll(store);
    database.forgetConnections();
    this.databases.delete(name);
    this.#connected.delete(database);
    this.createdEmpty.delete(database);
    this.directory.remove(name);
    this.retire(store);
  }

  /** Creates the database `name` from a page store, replacing any earlier database of that name. */
  install(name: string, store: PageStore): MachineDatabase {
    const database = new MachineDatabase(this, name, store);
    store.onCommit = (written) => {
      this.unsealed.add(database);
      database.online?.noteWritten(written);
    };
    this.databases.set(name, database);
    this.directory.add(name, store);
    return database;
  }

  /** Checks page 1 from another node. Reports a UTF-16 database, so that a node which can open it takes the lead (S12). */
  sawPageOne(name: string, image: Uint8Array): void {
    if (headerTextEncoding(image) < 2) this.#unreadable.delete(name);
    else if (!this.#unreadable.has(name)) {
      this.#unreadable.add(name);
      this.port.post({ kind: 'unreadable', database: name });
    }
  }

  /** Closes the page store of a deleted or replaced database. Its pages are freed after the last reader. */
  retire(store: PageStore): void {
    // Announce the new page store first, because a reader that finds the old store closed looks for the new one.
    this.directory.send();
    store.close();
    this.retired = [...this.retired, store];
    this.#retiredChange = Math.max(this.#retiredChange, store.change);
  }

  /** Returns the positions in the page file that are used only by database versions older than the committed one. */
  retainedPlaces(): Int32Array<ArrayBuffer> {
    const stores = [...this.databases.values()].map(({ store }) => store);
    const places = [...stores, ...this.retired].flatMap((store) => [...store.retainedPlaces()]);
    return Int32Array.from(places);
  }

  /** Frees pages that readers on other threads no longer use. */
  collectRetired(): void {
    for (const store of this.retired) store.collect();
    this.retired = this.retired.filter((store) => !store.isEmpty);
  }

  /** Whether a statement of this database is running or suspended, so that no other one may start. */
  isBusy(name: string): boolean {
    return this.guard.findActive(({ submit }) => submit.database === name) !== undefined;
  }

  /** Whether a transaction may begin: pending changes are bounded (M13), and a transfer needs them all proposed (S1). */
  mayBegin(database: MachineDatabase): boolean {
    return (
      this.epoch !== undefined &&
      this.gateOpen &&
      !this.draining &&
      !this.arena.mustBlockWriters &&
      !database.deleting &&
      database.store.unsealedPages <= this.members.unsealedPages
    );
  }

  /** Returns the changes that Raft must commit before a read of the newest version may be answered (M5). */
  observedHead(database: MachineDatabase): Observed {
    if (database.store.unsealedPages > 0) {
      return this.speculative(database, database.sequence + 1, false);
    }
    if (database.inFlight.length > 0) return this.speculative(database, database.sequence, false);
    return this.observedPublished();
  }

  /**
   * Counts an SQLite commit that changed pages. Returns the pending changes that Raft must commit before the answer.
   */
  committed(database: MachineDatabase): Observed {
    database.transactions++;
    database.unsealedTransactions++;
    return this.speculative(database, database.sequence + 1, true);
  }

  observedPublished(): Observed {
    return { kind: 'published', index: this.applied };
  }

  speculative(database: MachineDatabase, sequence: number, wrote: boolean): Observed {
    const { epoch = 0 } = this;
    return { kind: 'speculative', epoch, database: database.name, sequence, wrote };
  }

  /** Discards the pages of a multi-entry transaction whose remaining log entries will never come. */
  dropUnfinished(): void {
    this.unfinished?.store.dropBufferedPages();
    this.unfinished = undefined;
  }

  /** Names of the databases that have at least one committed page. */
  *databaseNames(): Iterable<string> {
    for (const database of this.databases.values()) {
      if (database.store.published.pages > 0) yield database.name;
    }
  }
}
