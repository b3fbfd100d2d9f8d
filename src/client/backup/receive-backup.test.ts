import { expect, test } from 'vitest';
import { type DiskCall, type DiskFault, SimulatedDisk } from '../../../proof/sim/twins/disk.ts';
import { TestClock } from '../../../test/fakes/test-clock.ts';
import {
  type Connection,
  type ConnectionEvents,
  Deadlines,
  PAGE_SIZE_BYTES,
  QuorateError,
  SeededRandom,
} from '../../common/base/index.ts';
import { encodeClientResponse, encodeFilesParts } from '../../common/wire/index.ts';
import { Call } from '../call.ts';
import { receiveBackup } from './receive-backup.ts';

/** The node's end of a connection. */
class FakeSource implements Connection {
  readonly remoteAddress = 'n1:1';
  readonly bufferedBytes = 0;
  events: ConnectionEvents | undefined;
  dialledAt: number | undefined;
  written = 0;
  pauses = 0;
  isPaused = false;
  isDestroyed = false;

  start(events: ConnectionEvents): void {
    this.events = events;
  }
  write(bytes: Uint8Array): void {
    this.written += bytes.length;
  }
  writeAll(): void {}
  pause(): void {
    this.pauses++;
    this.isPaused = true;
  }
  resume(): void {
    this.isPaused = false;
  }
  end(): void {}
  destroy(): void {
    this.isDestroyed = true;
  }
}

const HEADER = new TextEncoder().encode('SQLite format 3\0');

function image(pages: number): Uint8Array {
  const bytes = new Uint8Array(pages * PAGE_SIZE_BYTES);
  for (let page = 0; page < pages; page++) {
    bytes.fill(page & 255, page * PAGE_SIZE_BYTES, (page + 1) * PAGE_SIZE_BYTES);
  }
  bytes.set(HEADER);
  bytes[18] = bytes[19] = 2;
  return bytes;
}

interface Faults {
  readonly fault?: (call: DiskCall) => DiskFault | undefined;
  /** How long it takes to open the directory. */
  readonly openMs?: number;
}

function setUp({ openMs, ...options }: Faults = {}) {
  const clock = new TestClock();
  const random = new SeededRandom(1);
  const simulated = new SimulatedDisk({ random, ...options });
  const disk = simulated.mount();
  const source = new FakeSource();
  const abort = new AbortController();
  const call = new Call(new Deadlines(clock), Number.POSITIVE_INFINITY, abort.signal);
  const told: string[] = [];
  const isTaken = async (name: string) => (await disk.list()).some((file) => file.name === name);
  const publish = async (from: string) => {
    if (await isTaken('app.sqlite')) return false;
    await disk.rename(from, 'app.sqlite');
    return true;
  };
  const pages = receiveBackup(
    async () => {
      source.dialledAt = clock.now();
      return { address: 'n1:1', database: 'app', connection: source };
    },
    async () => {
      if (openMs !== undefined) await new Promise<void>((resolve) => clock.after(openMs, resolve));
      return { disk, name: 'app.sqlite', isTaken, publish };
    },
    call,
    random,
    (done, total) => told.push(`${done}/${total}`),
  );
  const outcome = pages.then(
    (count) => count,
    (error: unknown) => (error instanceof QuorateError ? error.code : String(error)),
  );
  const names = async () => (await disk.list()).map(({ name }) => name);
  return { clock, simulated, disk, source, abort, told, outcome, names };
}

/** Sends the database as a node does, waiting where it is asked to; all of it unless `limit` says less. */
async function send(
  { clock, source }: ReturnType<typeof setUp>,
  bytes: Uint8Array,
  limit = bytes.length,
): Promise<void> {
  await clock.advance(0);
  const [head, tail] = encodeFilesParts([
    { name: 'app', sizeBytes: bytes.length },
    { name: 'app-wal', sizeBytes: 0 },
  ]);
  source.events?.data(head);
  for (let at = 0; at < limit; at += 100_000) {
    while (source.isPaused) await clock.advance(1);
    source.events?.data(bytes.slice(at, Math.min(limit, at + 100_000)));
  }
  if (limit === bytes.length) source.events?.data(tail);
}

test('a backup gets its name when it is complete and durable, and uses a rollback journal', async () => {
  const setting = setUp();
  const bytes = image(3_000);
  await send(setting, bytes);
  expect(await setting.clock.until(setting.outcome)).toBe(3_000);
  expect(setting.source).toMatchObject({ isDestroyed: true });
  expect(setting.source.pauses).toBeGreaterThan(0);
  expect(setting.told.at(-1)).toBe('3000/3000');
  setting.simulated.crash();
  const disk = setting.simulated.mount();
  expect(await disk.list()).toEqual([{ name: 'app.sqlite', sizeBytes: bytes.length }]);
  const read = new Uint8Array(bytes.length);
  await (await disk.open('app.sqlite', 'read')).read(0, read);
  bytes[18] = bytes[19] = 1;
  expect(Buffer.compare(read, bytes)).toBe(0);
  expect(setting.clock.timers).toBe(0);
});

test('a slow disk does not leave the connection silent, which the node would close', async () => {
  const setting = setUp({ openMs: 8_000 });
  const { clock, source } = setting;
  const began = clock.now();
  await clock.advance(8_000);
  expect(source.dialledAt).toBe(began + 8_000);
  expect(source.written).toBeGreaterThan(0);
  await send(setting, image(2));
  expect(await clock.until(setting.outcome)).toBe(2);
});

test('an unfinished backup leaves nothing behind', async () => {
  const broken = setUp();
  await send(broken, image(100), 50_000);
  broken.source.events?.close(new Error('reset'));
  expect(await broken.clock.until(broken.outcome)).toBe('CONNECTION_LOST');
  expect(await broken.names()).toEqual([]);

  const aborted = setUp();
  await send(aborted, image(100), 50_000);
  aborted.abort.abort();
  expect(await aborted.clock.until(aborted.outcome)).toBe('ABORTED');
  expect(await aborted.names()).toEqual([]);

  const silent = setUp();
  await silent.clock.advance(1_000);
  await send(silent, image(100), 50_000);
  expect(await silent.clock.until(silent.outcome)).toBe('CONNECTION_LOST');
  expect(await silent.names()).toEqual([]);
  expect(silent.clock.now()).toBeGreaterThan(30_000);
  expect(silent.clock.now()).toBeLessThan(40_000);

  const early = setUp();
  early.abort.abort();
  expect(await early.clock.until(early.outcome)).toBe('ABORTED');
  expect(await early.names()).toEqual([]);
});

test.each(['create', 'write', 'truncate', 'sync', 'rename', 'sync-directory'] as const)(
  'a full disk at "%s" is reported, and leaves no part of the backup',
  async (kind) => {
    const full = setUp({
      fault: (call) => (call.kind === kind ? { kind: 'error', code: 'ENOSPC' } : undefined),
    });
    await send(full, image(200));
    expect(await full.clock.until(full.outcome)).toBe('DISK_FULL');
    expect(await full.names()).toEqual([]);
  },
);

test('an existing file is not replaced, nor one with a journal', async () => {
  for (const name of ['app.sqlite', 'app.sqlite-wal']) {
    const setting = setUp();
    await setting.clock.advance(0);
    await (await setting.disk.open(name, 'create')).close();
    await send(setting, image(2));
    expect(await setting.clock.until(setting.outcome)).toBe('FILE_EXISTS');
    expect(await setting.names()).toEqual([name]);
  }
});

test('of two backups with the same name, only one is written', async () => {
  const setting = setUp();
  await send(setting, image(100), 50_000);
  await (await setting.disk.open('app.sqlite', 'create')).close();
  setting.source.events?.data(image(100).subarray(50_000));
  const tail = encodeFilesParts([
    { name: 'app', sizeBytes: 0 },
    { name: 'app-wal', sizeBytes: 0 },
  ])[1];
  setting.source.events?.data(tail);
  expect(await setting.clock.until(setting.outcome)).toBe('FILE_EXISTS');
  expect(await setting.names()).toEqual(['app.sqlite']);
});

test('a backup fails if the node has no such database, or answers with something other than a dump', async () => {
  const none = setUp();
  await none.clock.advance(0);
  const failure = { type: 'failure', code: 1002, message: 'database does not exists' } as const;
  none.source.events?.data(encodeClientResponse(failure));
  expect(await none.clock.until(none.outcome)).toBe('DATABASE_NOT_FOUND');
  const wrong = setUp();
  await wrong.clock.advance(0);
  wrong.source.events?.data(encodeClientResponse({ type: 'empty' }));
  expect(await wrong.clock.until(wrong.outcome)).toBe('PROTOCOL');
  expect(await wrong.names()).toEqual([]);
});
