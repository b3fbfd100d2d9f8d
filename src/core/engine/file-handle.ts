import { assert } from '../../common/base/index.ts';
import type { PageSource, Pin, Version, WritableSource } from '../pages/index.ts';
import type { ConnectionHooks, FaultPoint, PinPolicy, PragmaResult } from './options.ts';
import type { SqliteLibrary } from './wasm/sqlite-library.ts';

export const LOCK = { none: 0, shared: 1, reserved: 2, pending: 3, exclusive: 4 } as const;

/** Reason for an error code that the VFS gave SQLite, since SQLite's own text says too little. */
export interface FileRefusal {
  readonly code: string;
  readonly message: string;
  /** Result codes with which SQLite may report this VFS error. Clients always get the first one. */
  readonly codes: readonly [number, ...number[]];
  readonly retryable?: boolean;
}

/** The database file of one connection, as SQLite sees it. */
export class FileHandle {
  source: PageSource;
  /** The database's pages as a writable store (the same object as `source`); undefined if they are read-only. */
  store: WritableSource | undefined;
  readonly hooks: ConnectionHooks;
  policy: PinPolicy = 'published';
  lock: number = LOCK.none;
  pin: Pin | undefined;
  /** Database version that the next transaction must read, if one was chosen. Stays set during a schema reload. */
  next: Pin | undefined;
  /** True if something was written since the last commit, even if no page has changed. */
  dirty = false;
  refusal: FileRefusal | undefined;
  /** True if a hook has interrupted the running statement. An integrity check goes on, and reports that as damage. */
  isInterrupted = false;
  /** True during a COMMIT that is issued only to flush dirty pages. The VFS stops it before it commits. */
  flushing = false;
  /** The result to return for the pragma being compiled, if Quorate answers that pragma instead of SQLite. */
  answer: PragmaResult | undefined;
  /** True during setup and internal calls, when statements bypass the authorizer and Quorate's handling of pragmas. */
  configuring = true;
  /** Schema version (SQLite's schema cookie) that SQLite has loaded; undefined = unknown. */
  schema: number | undefined;
  /** Number of calls of `withSource` so far. */
  sourceSwitches = 0;

  constructor(source: PageSource, hooks: ConnectionHooks) {
    this.source = source;
    this.store = isWritable(source) ? source : undefined;
    this.hooks = hooks;
  }

  /** Runs an internal call of the engine, bypassing the authorizer and the rules for pragmas. */
  unchecked<T>(call: () => T): T {
    this.configuring = true;
    try {
      return call();
    } finally {
      this.configuring = false;
    }
  }

  /** Whether a test has injected a fault at this point, which uses up the budget of the running statement. */
  isExhausted({ faults }: SqliteLibrary, point: FaultPoint): boolean {
    return faults?.strikes(point) === true && this.hooks.exhaust?.() === true;
  }

  /** Lets SQLite read the pages of another source during `call`. It must hold no lock before and after. */
  withSource(other: PageSource, call: () => void): void {
    assert(this.lock === LOCK.none, 'the page source cannot be switched inside a transaction');
    const { source, store, next } = this;
    this.sourceSwitches++;
    this.source = other;
    this.store = undefined;
    this.next = undefined;
    try {
      call();
    } finally {
      this.source = source;
      this.store = store;
      this.next = next;
    }
    assert(this.lock === LOCK.none, 'a transaction is still open on the temporary page source');
  }

  /** Called for SQLite's SHARED lock. Chooses the database version to read, and keeps it alive until the unlock. */
  pinNow(): void {
    assert(this.pin === undefined, 'the connection has already pinned a version');
    const head = this.policy === 'head' ? this.store : undefined;
    this.pin = this.next ?? head?.pinHead() ?? this.source.pinPublished();
    this.refusal = undefined;
    const { schema } = this.pin.version;
    // During setup, record the schema version that SQLite loads. Later, forget it if the database's differs.
    if (this.configuring) this.schema ??= schema;
    else if (this.schema !== schema) this.schema = undefined;
  }

  /** The database version that the next statement will read. Its pages are safe to access only under a lock. */
  get visible(): Version {
    const pin = this.pin ?? this.next;
    if (pin !== undefined) return pin.version;
    return (this.policy === 'head' ? this.store?.head : undefined) ?? this.source.published;
  }

  /** Size of the database, including what this connection's open transaction has added. */
  get pages(): number {
    const written = this.lock >= LOCK.reserved ? this.store?.writeSet.pages : undefined;
    return Math.max(this.visible.pages, written ?? 0);
  }

  unlock(level: number): void {
    if (level <= LOCK.shared && this.lock >= LOCK.reserved && this.pin !== undefined) {
      this.store?.endWrite(this.pin);
      this.dirty = false;
    }
    if (level === LOCK.none && this.pin !== undefined) {
      const { pin } = this;
      this.pin = undefined;
      if (pin !== this.next) this.source.release(pin);
    }
    this.lock = level;
  }
}

function isWritable(source: PageSource): source is WritableSource {
  return 'writeSet' in source;
}
