// A leader and a follower without consensus: one engine writes, and each seal is applied to a second store.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { devNull, tmpdir } from 'node:os';
import { join } from 'node:path';
import { loadSqlite } from '../../proof/sim/platform.ts';
import { QuorateError, SeededRandom, type Value } from '../../src/common/base/index.ts';
import {
  type Connection,
  type ConnectionOptions,
  Engine,
  type EngineOptions,
} from '../../src/core/engine/index.ts';
import { PageStore, type Seal, SlotArena, sizeAfterUpdate } from '../../src/core/pages/index.ts';

const PAGE_BYTES = 4096;

export function testEngine(options: Partial<EngineOptions> = {}): Engine {
  return new Engine(loadSqlite(), {
    clock: { wallMs: () => 1_700_000_000_000 },
    random: new SeededRandom(7),
    ...options,
  });
}

/** Returns all rows of all statements of a text. */
export function rows(connection: Connection, sql: string, ...values: Value[]): Value[][] {
  const statement = connection.prepare(sql);
  if (statement === undefined) return [];
  try {
    values.forEach((value, i) => {
      statement.bind(i + 1, value);
    });
    const result: Value[][] = [];
    while (statement.step()) {
      result.push(Array.from({ length: statement.columnCount }, (_, i) => statement.value(i)));
    }
    return result;
  } finally {
    statement.release();
  }
}

export function one(connection: Connection, sql: string, ...values: Value[]): Value {
  return rows(connection, sql, ...values)[0]?.[0] ?? null;
}

/** Returns the SQLite code that an action fails with; 0 if it succeeds. */
export function codeOf(action: () => unknown): number {
  try {
    action();
    return 0;
  } catch (error) {
    if (error instanceof QuorateError) return error.rawCode ?? -1;
    throw error;
  }
}

export function dump(store: PageStore): Buffer {
  const version = store.published;
  const bytes = Buffer.alloc(version.pages * PAGE_BYTES);
  for (let page = 1; page <= version.pages; page++) {
    store.copyPage(version, page, bytes, (page - 1) * PAGE_BYTES);
  }
  return bytes;
}

export const hasSqlite3 = (() => {
  try {
    execFileSync('sqlite3', ['--version']);
    return true;
  } catch {
    return false;
  }
})();

/**
 * Begins a script that needs what newer versions of the sqlite3 program refuse by default: writes to `sqlite_schema`, as in
 * the dump of a virtual table, strings in double quotes, and views that search.
 */
export const TRUSTING_SQLITE3: string = [
  // Each setting prints its new value.
  `.output '${devNull}'`,
  '.dbconfig defensive off',
  ...['dqs_ddl', 'dqs_dml', 'trusted_schema'].map((name) => `.dbconfig ${name} on`),
  '.output\n',
].join('\n');

/** Returns the output of the sqlite3 program for an image. */
export function nativeSqlite(image: Uint8Array, sql: string): string {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-'));
  try {
    writeFileSync(join(directory, 'image.db'), image);
    return execFileSync('sqlite3', [join(directory, 'image.db'), sql])
      .toString()
      .trim();
  } finally {
    rmSync(directory, { recursive: true });
  }
}

interface Pending {
  readonly seal: Seal;
  readonly images: Uint8Array;
}

export class EnginePair {
  readonly engine: Engine;
  readonly store = new PageStore(new SlotArena({ poison: true }));
  readonly follower = new PageStore(new SlotArena({ poison: true }));
  readonly writer: Connection;
  /** Connections that see changes which are not replicated yet. */
  #writers: readonly Connection[] = [];
  pending: Pending[] = [];
  index = 0;

  constructor(options: Partial<EngineOptions> = {}, connection: ConnectionOptions = {}) {
    this.engine = testEngine(options);
    this.writer = this.open({ ...connection, shared: false }, 'head');
  }

  open(options: ConnectionOptions = {}, policy: 'published' | 'head' = 'published'): Connection {
    const connection = this.engine.open(this.store, options);
    connection.pinPolicy = policy;
    if (policy === 'head') this.#writers = [...this.#writers, connection];
    return connection;
  }

  seal(): void {
    const seal = this.store.seal();
    if (seal === undefined) return;
    const images = new Uint8Array(seal.pageNumbers.length * PAGE_BYTES);
    seal.pageNumbers.forEach((number, i) => {
      seal.copyPage(number, images.subarray(i * PAGE_BYTES));
    });
    this.pending.push({ seal, images });
  }

  /** Publishes the oldest `count` seals and applies them to the follower. */
  publish(count = Number.POSITIVE_INFINITY): void {
    while (this.pending.length > 0 && count-- > 0) {
      const [{ seal, images }] = this.pending.splice(0, 1);
      this.store.publish(seal, ++this.index);
      const update = { pageNumbers: seal.pageNumbers, images };
      const { pages } = sizeAfterUpdate(update, this.follower.published.pages);
      this.follower.apply(update, pages, this.index);
    }
  }

  /** Runs statements on the writer, and replicates what they changed. */
  write(sql: string, connection = this.writer): void {
    connection.execute(sql);
    this.commit();
  }

  commit(): void {
    this.seal();
    this.publish();
  }

  /** Loses the leadership: drops speculation and the connections that saw it. */
  revert(): readonly Connection[] {
    this.store.revert();
    this.pending = [];
    const closed = this.#writers.filter((connection) => !connection.closed);
    for (const connection of closed) connection.close();
    this.#writers = [];
    return closed;
  }

  /** Returns a difference between the replicas, or a fault that SQLite or the sqlite3 program finds; '' = none. */
  problem(): string {
    this.commit();
    const mine = dump(this.store);
    if (!mine.equals(dump(this.follower))) return 'the follower has other bytes';
    for (const store of [this.store, this.follower]) {
      const engine = testEngine();
      const answer = one(engine.open(store), 'PRAGMA integrity_check');
      engine.closeAll();
      if (answer !== 'ok') return String(answer);
    }
    if (!hasSqlite3) return '';
    const answer = nativeSqlite(mine, 'PRAGMA integrity_check; PRAGMA journal_mode');
    return answer === 'ok\nwal' ? '' : `sqlite3: ${answer}`;
  }

  /** Closes everything and returns the number of slots still in use, which must be 0. */
  end(): number {
    this.engine.closeAll();
    this.store.close();
    const { slots, free } = this.store.memory.statistics();
    return slots - free;
  }
}
