import { readdirSync } from 'node:fs';
import { beforeEach, describe, expect, it } from 'vitest';
import { type DiskCall, SimulatedDisk } from '../../../proof/sim/twins/disk.ts';
import { longTest } from '../../../test/support/long-test.ts';
import { directoryForTest } from '../../../test/support/temporary-directory.ts';
import {
  type Configuration,
  type Entry,
  type EntryType,
  logIndex,
  pad8,
  SeededRandom,
  term,
} from '../../common/base/index.ts';
import { openDisk } from '../../common/platform/index.ts';
import { isLz4Frame } from '../../common/wire/index.ts';
import type { PersistOperation, SnapshotInfo } from '../raft/index.ts';
import { type DurableLog, openLog } from './index.ts';

const CONFIGURATION: Configuration = {
  members: [{ id: 1n, address: '127.0.0.1:9001', role: 'voter' }],
};
const SEGMENT_BYTES = 4096;
const CONTENT = Uint8Array.of(1, ...new Uint8Array(15));

let disk: SimulatedDisk;
let calls: DiskCall[];
beforeEach(() => {
  disk = new SimulatedDisk({ random: new SeededRandom(1) });
  calls = [];
  disk.setFault((call) => {
    calls.push(call);
    return undefined;
  });
});

function entry(fill: number, bytes = 8, type: EntryType = 'command'): Entry {
  return { term: term(1), type, data: new Uint8Array(pad8(bytes)).fill(fill) };
}

function append(first: number, ...entries: Entry[]): PersistOperation {
  return { kind: 'append', first: logIndex(first), entries };
}

function info(index: number, snapshotTerm = 1): SnapshotInfo {
  return {
    index: logIndex(index),
    term: term(snapshotTerm),
    configurationIndex: logIndex(1),
    configuration: CONFIGURATION,
  };
}

async function open() {
  return await openLog(disk.mount(), { segmentBytes: SEGMENT_BYTES });
}

async function snapshot(log: DurableLog, index: number, trailing: number): Promise<void> {
  const writer = await log.beginSnapshot(info(index), CONTENT.length, trailing);
  await writer.write(CONTENT);
  await writer.finish();
}

async function contentOf(log: DurableLog, at: SnapshotInfo): Promise<number[]> {
  const { chunks } = await log.readSnapshot(at);
  const bytes: number[] = [];
  for await (const chunk of chunks) bytes.push(...chunk);
  return bytes;
}

function hex(name: string): string {
  return Buffer.from(disk.image(name).content).toString('hex');
}

function segments(): string[] {
  return disk.names().filter((name) => /^\d/.test(name));
}

describe('the bytes of disk-format.md §13', () => {
  it('bootstrap and snapshot', async () => {
    const { log } = await open();
    await log.bootstrap(CONFIGURATION);
    expect(hex('metadata1')).toBe(
      '0100000000000000010000000000000001000000000000000000000000000000',
    );
    expect(hex('0000000000000001-0000000000000001')).toBe(
      '01000000000000002d99f986a3269299010000000000000001000000000000000300000028000000' +
        '01010000000000000001000000000000003132372e302e302e313a393030310001' +
        '00000000000000',
    );
    await snapshot(log, 1, 10);
    expect(hex('snapshot-1-1-1.meta')).toBe(
      '0100000000000000f27a47c400000000010000000000000028000000000000000101000000000000' +
        '0001000000000000003132372e302e302e313a39303031000100000000000000',
    );
    expect(isLz4Frame(disk.image('snapshot-1-1-1').content)).toBe(true);
    await log.close();
  });

  it('bootstrap is refused if there is a log, a term or a snapshot', async () => {
    const { log } = await open();
    await log.persist([{ kind: 'metadata', term: term(1), vote: 0n }]);
    await expect(log.bootstrap(CONFIGURATION)).rejects.toMatchObject({
      code: 'ALREADY_BOOTSTRAPPED',
    });
    await log.persist([append(1, entry(1))]);
    await log.close();
    const again = await open();
    await expect(again.log.bootstrap(CONFIGURATION)).rejects.toMatchObject({
      code: 'ALREADY_BOOTSTRAPPED',
    });
    expect(again.recovered.lastIndex).toBe(1);
    await again.log.close();
  });
});

describe('appending', () => {
  it('all queued entries share one write', async () => {
    const { log } = await open();
    await log.persist([append(1, entry(1))]);
    calls.length = 0;
    await Promise.all(
      Array.from({ length: 20 }, (_, at) => log.persist([append(at + 2, entry(at))])),
    );
    expect(calls.filter(({ kind }) => kind === 'write-durable').length).toBe(1);
    expect(log.lastIndex).toBe(21);
    await log.close();
    const { log: after, recovered } = await open();
    expect(recovered.entries.map(({ data }) => data[0])).toEqual([
      1,
      ...Array.from({ length: 20 }, (_, at) => at),
    ]);
    await after.close();
  });

  it('operations keep their order across kinds (L1)', async () => {
    const { log } = await open();
    calls.length = 0;
    await Promise.all([
      log.persist([append(1, entry(1), entry(2))]),
      log.persist([{ kind: 'metadata', term: term(1), vote: 2n }]),
      log.persist([{ kind: 'truncate', from: logIndex(2) }, append(2, entry(3))]),
      log.persist([]),
    ]);
    await log.close();
    const { log: after, recovered } = await open();
    expect(recovered.entries.map(({ data }) => data[0])).toEqual([1, 3]);
    expect(recovered.vote).toBe(2n);
    await after.close();
  });

  it('a full segment is closed, and a batch larger than a segment gets a segment of its own', async () => {
    const { log } = await open();
    await log.persist([append(1, entry(1, 3000))]);
    await log.persist([append(2, entry(2, 3000)), append(3, entry(3, 20_000))]);
    await log.persist([append(4, entry(4))]);
    expect(log.statistics()).toMatchObject({ entriesWritten: 4, state: 'ok' });
    await log.close();
    expect(segments()).toEqual([
      '0000000000000001-0000000000000001',
      '0000000000000002-0000000000000002',
      '0000000000000003-0000000000000003',
      '0000000000000004-0000000000000004',
    ]);
    const { log: after, recovered } = await open();
    expect(recovered.entries.map(({ data }) => data.length)).toEqual([3000, 3000, 20_000, 8]);
    await after.close();
  });

  it('an open segment always ends with its last batch or with 16 zero bytes', async () => {
    for (let bytes = 8; bytes <= 64; bytes += 8) {
      disk = new SimulatedDisk({ random: new SeededRandom(1) });
      const { log } = await open();
      const rest = SEGMENT_BYTES - 8 - 32 - 32 - bytes;
      await log.persist([append(1, entry(1, rest - 40))]);
      await log.persist([append(2, entry(2, bytes))]);
      const last = log.statistics().closedSegments === 0;
      const used = 8 + 32 + rest - 40 + (last ? 32 + bytes : 0);
      expect(used === SEGMENT_BYTES || used + 16 <= SEGMENT_BYTES).toBe(true);
      await log.close();
    }
  });

  it('an append that leaves a gap fails an assertion', async () => {
    const { log } = await open();
    await expect(log.persist([append(2, entry(1))])).rejects.toThrow(
      /entry 2 cannot be appended after entry 0/,
    );
    await log.close();
  });

  it('a closed log refuses appends with LOG_CLOSED', async () => {
    const { log } = await open();
    await log.close();
    await expect(log.persist([append(1, entry(1))])).rejects.toMatchObject({ code: 'LOG_CLOSED' });
    await log.close();
  });

  it('close completes the queued writes', async () => {
    const { log } = await open();
    const done = log.persist([append(1, entry(1))]);
    await log.close();
    await done;
    const { log: after, recovered } = await open();
    expect(recovered.lastIndex).toBe(1);
    await after.close();
  });
});

describe('truncation', () => {
  it.each([1, 2, 3, 4, 5, 6, 7])('from entry %i of six in three segments', async (from) => {
    const { log } = await open();
    for (let index = 1; index <= 5; index += 2) {
      await log.persist([append(index, entry(index, 1500), entry(index + 1, 1500))]);
    }
    await log.persist([{ kind: 'truncate', from: logIndex(from) }]);
    const end = Math.min(from - 1, 6);
    expect(log.lastIndex).toBe(end);
    await log.persist([append(end + 1, entry(99))]);
    await log.close();
    const { log: after, recovered } = await open();
    const kept = Array.from({ length: end }, (_, at) => at + 1);
    expect(recovered.entries.map(({ data }) => data[0])).toEqual([...kept, 99]);
    expect(recovered.quarantined).toBe(false);
    await after.close();
  });
});

describe('a full disk', () => {
  /** Fills the disk except for the prepared segments. */
  function fill(): void {
    disk.setCapacity(disk.usedBytes + 100);
  }

  it('refuses writes with DISK_FULL and continues when there is space again (S10)', async () => {
    const { log } = await open();
    await log.persist([append(1, entry(1, 2000))]);
    await new Promise((resolve) => setTimeout(resolve, 5));
    fill();
    let index = 2;
    let failure: unknown;
    while (failure === undefined && index < 20) {
      failure = await log.persist([append(index, entry(index, 2000))]).then(
        () => undefined,
        (error: unknown) => error,
      );
      if (failure === undefined) index++;
    }
    expect(failure).toMatchObject({ code: 'DISK_FULL', retryable: true });
    expect(log.statistics().state).toBe('full');
    expect(log.lastIndex).toBe(index - 1);
    // Writes queued behind the lost entry are refused in the same way.
    await expect(log.persist([append(index + 1, entry(7))])).rejects.toMatchObject({
      code: 'DISK_FULL',
    });
    // Metadata, and entries that end a leadership in order, still find space (the spare segment).
    await log.persist([{ kind: 'metadata', term: term(2), vote: 0n }]);
    await log.persist([append(index, entry(50, 2500, 'barrier'))]);
    index++;
    await expect(
      log.persist([append(index, entry(1, 2000)), append(index + 1, entry(1, 2000))]),
    ).rejects.toMatchObject({ code: 'DISK_FULL' });
    await log.persist([{ kind: 'truncate', from: logIndex(index - 1) }]);
    index--;
    disk.setCapacity(Number.POSITIVE_INFINITY);
    await log.persist([append(index, entry(77, 2000))]);
    expect(log.statistics().state).toBe('ok');
    await log.close();
    const { log: after, recovered } = await open();
    expect(recovered.lastIndex).toBe(index);
    expect(recovered.entries.at(-1)?.data[0]).toBe(77);
    expect(recovered.quarantined).toBe(false);
    await after.close();
  });

  it('no entry of a refused write remains in the log (L8)', async () => {
    const { log } = await open();
    await log.persist([append(1, entry(1, 1000))]);
    disk.setFault(({ kind, name }) =>
      kind === 'write-durable' && name.startsWith('open-')
        ? { kind: 'short', code: 'ENOSPC' }
        : undefined,
    );
    const group = [
      log.persist([append(2, entry(2, 700))]),
      log.persist([append(3, entry(3, 900))]),
    ];
    for (const each of await Promise.allSettled(group)) {
      expect(each).toMatchObject({ reason: { code: 'DISK_FULL' } });
    }
    disk.setFault(undefined);
    await log.persist([append(2, entry(22))]);
    disk.crash();
    await log.close().catch(() => undefined);
    const { log: after, recovered } = await open();
    expect(recovered.entries.map(({ data }) => data[0])).toEqual([1, 22]);
    await after.close();
  });

  it('a failed snapshot does no harm', async () => {
    const { log } = await open();
    await log.persist([append(1, entry(1))]);
    disk.setCapacity(0);
    await expect(snapshot(log, 1, 0)).rejects.toMatchObject({ code: 'DISK_FULL' });
    disk.setCapacity(Number.POSITIVE_INFINITY);
    expect(disk.names().filter((name) => name.startsWith('tmp-'))).toEqual([]);
    await snapshot(log, 1, 0);
    expect(log.snapshot?.index).toBe(1);
    await log.close();
  });
});

it('after a failed write everything fails until the next start (L8)', async () => {
  const { log } = await open();
  await log.persist([append(1, entry(1))]);
  let failing = true;
  disk.setFault(({ kind }) => {
    const fault = failing && kind === 'write-durable';
    if (fault) failing = false;
    return fault ? { kind: 'error', code: 'EIO' } : undefined;
  });
  const both = [log.persist([append(2, entry(2))]), log.persist([append(3, entry(3))])];
  for (const each of await Promise.allSettled(both)) {
    expect(each).toMatchObject({ reason: { code: 'DISK_FAILED' } });
  }
  await expect(log.persist([append(2, entry(2))])).rejects.toMatchObject({
    code: 'DISK_FAILED',
    cause: { code: 'EIO' },
  });
  expect(log.statistics().state).toBe('failed');
  await log.close();
  const { log: after, recovered } = await open();
  expect(recovered.lastIndex).toBe(1);
  await after.close();
});

describe('snapshots', () => {
  it('keep the newest two, and the segments that the option trailing demands (L5)', async () => {
    const { log } = await open();
    for (let index = 1; index <= 12; index++) {
      await log.persist([append(index, entry(index, 3000))]);
      if (index % 4 === 0) await snapshot(log, index, 3);
    }
    await log.close();
    expect(disk.names().filter((name) => /^snapshot.*\d$/.test(name))).toEqual([
      'snapshot-1-12-3',
      'snapshot-1-8-2',
    ]);
    expect(segments()[0]).toBe('0000000000000010-0000000000000010');
    const { log: after, recovered } = await open();
    expect(recovered).toMatchObject({ firstIndex: 10, lastIndex: 12, snapshot: info(12) });
    await after.close();
  });

  it('are compressed and read in small steps, between which consensus can work', async () => {
    const { log } = await open();
    await log.persist([append(1, entry(1))]);
    const content = new Uint8Array(12 * 1024 * 1024);
    const random = new SeededRandom(5);
    for (let at = 0; at < 1024 * 1024; at++) content[at] = random.float() * 256;
    calls.length = 0;
    const writer = await log.beginSnapshot(info(1), content.length, 0);
    await writer.write(content);
    await writer.finish();
    const block = 256 * 1024;
    const writes = calls.filter(({ kind, name }) => kind === 'write' && !name.endsWith('.meta'));
    expect(writes.length).toBeGreaterThanOrEqual(content.length / block);

    const { chunks } = await log.readSnapshot(info(1));
    let length = 0;
    let sinceRead = 0;
    let most = 0;
    for await (const chunk of chunks) {
      if (calls.some(({ kind }) => kind === 'read')) sinceRead = 0;
      calls.length = 0;
      sinceRead += chunk.length;
      most = Math.max(most, sinceRead);
      expect(Buffer.compare(chunk, content.subarray(length, length + chunk.length))).toBe(0);
      length += chunk.length;
    }
    expect(length).toBe(content.length);
    // The first read of zeroes still has the size that suited the data before them.
    expect(most).toBeLessThanOrEqual(17 * block);
    expect(sinceRead).toBeLessThanOrEqual(3 * block);
    await log.close();
  });

  longTest(
    'become durable while they are written, because one sync at the end would delay the log',
    async () => {
      const { log } = await open();
      await log.persist([append(1, entry(1))]);
      const random = new SeededRandom(5);
      const content = new Uint32Array(5 * 1024 * 1024).map(() => random.uint32());
      calls.length = 0;
      const writer = await log.beginSnapshot(info(1), content.byteLength, 0);
      await writer.write(new Uint8Array(content.buffer));
      const isSync = ({ kind, name }: DiskCall) => kind === 'sync' && name.includes('snapshot');
      expect(calls.filter(isSync)).toHaveLength(2);
      await writer.finish();
      await log.close();
    },
  );

  it('remove all segments up to the snapshot if trailing is 0', async () => {
    const { log } = await open();
    await log.persist([append(1, entry(1), entry(2), entry(3))]);
    await snapshot(log, 3, 0);
    await log.persist([append(4, entry(4))]);
    await log.close();
    expect(segments()).toEqual(['0000000000000004-0000000000000004']);
    const { log: after, recovered } = await open();
    expect(recovered).toMatchObject({ firstIndex: 4, lastIndex: 4 });
    await after.close();
  });

  it('read their content back in chunks of known total length', async () => {
    const { log } = await open();
    await log.persist([append(1, entry(1))]);
    await snapshot(log, 1, 0);
    const content = await log.readSnapshot(info(1));
    expect(content.contentBytes).toBe(CONTENT.length);
    expect(await contentOf(log, info(1))).toEqual([...CONTENT]);
    await expect(log.readSnapshot(info(9))).rejects.toMatchObject({ code: 'SNAPSHOT_NOT_FOUND' });
    for await (const _ of content.chunks) break;
    await log.close();
  });

  it('report DISK_FAILED if they cannot be read, but ignore a failure to close a file after reading it', async () => {
    const { log } = await open();
    await log.persist([append(1, entry(1))]);
    await snapshot(log, 1, 0);
    disk.setFault(({ kind }) => (kind === 'close' ? { kind: 'error', code: 'EIO' } : undefined));
    expect(await contentOf(log, info(1))).toEqual([...CONTENT]);
    const { chunks } = await log.readSnapshot(info(1));
    disk.setFault(({ kind }) => (kind === 'read' ? { kind: 'error', code: 'EIO' } : undefined));
    const reading = chunks[Symbol.asyncIterator]().next();
    await expect(reading).rejects.toMatchObject({ code: 'DISK_FAILED' });
    disk.setFault(() => undefined);
    await log.close();
  });

  it('are not removed while they are being read', async () => {
    const { log } = await open();
    for (let index = 1; index <= 3; index++) await log.persist([append(index, entry(index))]);
    await snapshot(log, 1, 10);
    const { chunks } = await log.readSnapshot(info(1));
    await snapshot(log, 2, 10);
    await snapshot(log, 3, 10);
    expect(disk.names()).toContain('snapshot-1-1-1');
    const bytes: number[] = [];
    for await (const chunk of chunks) bytes.push(...chunk);
    expect(bytes).toEqual([...CONTENT]);
    await snapshot(log, 3, 10);
    expect(disk.names()).not.toContain('snapshot-1-1-1');
    await log.close();
  });

  it('are removed although an attempt to open them has failed', async () => {
    const { log } = await open();
    for (let index = 1; index <= 3; index++) await log.persist([append(index, entry(index))]);
    await snapshot(log, 1, 10);
    disk.setFault(({ kind }) => (kind === 'open' ? { kind: 'error', code: 'EIO' } : undefined));
    await expect(log.readSnapshot(info(1))).rejects.toThrow();
    disk.setFault(() => undefined);
    await snapshot(log, 2, 10);
    await snapshot(log, 3, 10);
    expect(disk.names()).not.toContain('snapshot-1-1-1');
    await log.close();
  });

  it('leave nothing behind if they are aborted', async () => {
    const { log } = await open();
    await log.persist([append(1, entry(1))]);
    const writer = await log.beginSnapshot(info(1), 100, 0);
    await writer.write(CONTENT);
    await writer.abort();
    expect(disk.names().some((name) => name.includes('snapshot'))).toBe(false);
    await snapshot(log, 1, 0);
    await log.close();
  });

  it('may be aborted while the log is closing, as when a node stops during a transfer', async () => {
    const dir = directoryForTest('log');
    const { log } = await openLog(await openDisk(dir), { segmentBytes: SEGMENT_BYTES });
    const writer = await log.beginInstall(info(1), 100);
    await writer.write(CONTENT);
    await Promise.all([writer.abort(), log.close()]);
    expect(readdirSync(dir).filter((name) => name.includes('snapshot'))).toEqual([]);
  });

  it('replace the log when they are installed, even a longer log of another history (S14)', async () => {
    const { log } = await open();
    for (let index = 1; index <= 9; index++) {
      await log.persist([append(index, entry(index, 1500))]);
    }
    const writer = await log.beginInstall(info(5, 4), CONTENT.length);
    await writer.write(CONTENT);
    // While it is received, term and vote can change.
    await log.persist([{ kind: 'metadata', term: term(4), vote: 0n }]);
    await writer.finish();
    expect(log.lastIndex).toBe(5);
    expect(segments()).toEqual([]);
    await log.persist([append(6, { ...entry(6), term: term(4) })]);
    await log.close();
    const { log: after, recovered } = await open();
    expect(recovered).toMatchObject({ firstIndex: 6, lastIndex: 6, snapshot: info(5, 4) });
    expect(recovered.quarantined).toBe(false);
    await after.close();
  });
});
