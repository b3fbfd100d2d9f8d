import { readFileSync } from 'node:fs';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { Cluster } from '../../../test/support/node/cluster.ts';
import { LIMITS, type NodeId } from '../../common/base/index.ts';

/** Thresholds, and so the manual's constant, are this many times smaller than by default. */
const SCALE = 64;
const MANUAL = readFileSync(new URL('../../../docs/operate/capacity.md', import.meta.url), 'utf8');
const CONSTANT_MB = Number(
  /three times the size of the databases, plus (\d+) MB/.exec(MANUAL)?.[1],
);
const ROWS = 200;
const ROW_BYTES = 40_000;
const DATA_BYTES = ROWS * ROW_BYTES;

let cluster: Cluster;
beforeEach(() => {
  cluster = new Cluster();
  cluster.sql = true;
  cluster.memoryBytes = 2 ** 22;
  cluster.snapshot = {
    logBytes: LIMITS.snapshotLogBytes / SCALE,
    trailingBytes: LIMITS.logTailBytes / SCALE,
    checkpointBytes: 2 ** 24 / SCALE,
  };
});
afterEach(() => cluster.expectNoneStopped());

async function write(sql: string, database = 'main'): Promise<void> {
  expect((await cluster.execute(1n, sql, { database })).result).toMatchObject({ kind: 'done' });
}

async function fill(rows: number, database = 'main'): Promise<void> {
  await write('create table t(x)', database);
  for (let i = 0; i < rows; i++)
    await write(`insert into t values(randomblob(${ROW_BYTES}))`, database);
}

async function update(count: number): Promise<void> {
  for (let i = 0; i < count; i++) {
    const id = 1 + Math.floor(cluster.random.float() * ROWS);
    await write(`update t set x = randomblob(${ROW_BYTES}) where rowid = ${id}`);
  }
}

async function startAlone(start: 'bootstrap' | 'resume'): Promise<void> {
  const node = await cluster.start(1n, start);
  await cluster.when(() => node.isLeader());
}

/** Measures a directory at each of its disk calls. */
function watchPeak(id: NodeId): { bytes: number } {
  const { disk } = cluster.process(id);
  const peak = { bytes: 0 };
  disk.setFault(() => {
    peak.bytes = Math.max(peak.bytes, disk.usedBytes);
    return undefined;
  });
  return peak;
}

it('incompressible data stays within the formula of the manual, under updates and in a catch-up (N9)', async () => {
  await cluster.three();
  const peaks = [1n, 2n, 3n].map(watchPeak);
  await fill(ROWS);
  await update(ROWS / 2);
  await cluster.crash(3n);
  await update(ROWS);
  const returned = await cluster.start(3n, 'resume');
  await cluster.when(() => returned.status().counters.snapshotsInstalled > 0);
  await update(ROWS);
  await cluster.when(() => returned.status().applied === cluster.node(1n).status().applied);
  for (const { bytes } of peaks) {
    expect(bytes).toBeGreaterThan(3 * DATA_BYTES);
    expect(bytes).toBeLessThan(3 * DATA_BYTES + (CONSTANT_MB * 1e6) / SCALE);
  }
  const sample = 'select group_concat(hex(substr(x, -4))) from t';
  expect((await cluster.execute(3n, sample)).rows).toBe((await cluster.execute(1n, sample)).rows);
});

it.each([1, 1e6])(
  'an idle node gives space back within half a minute, with a threshold of %d entries',
  async (entries) => {
    await startAlone('bootstrap');
    await fill(ROWS);
    // This data lies at the end of the page file, and has to move.
    await fill(ROWS / 10, 'kept');
    await cluster.crash(1n);
    cluster.snapshot = { ...cluster.snapshot, entries };
    await startAlone('resume');
    const read = () =>
      cluster.execute(1n, 'select hex(substr(x, -4)) from t', { database: 'kept' });
    const { rows } = await read();
    await write('drop table t');
    await cluster.run(500);
    await write('vacuum');
    await cluster.when(() => cluster.process(1n).disk.usedBytes < (3 * DATA_BYTES) / 10, 30_000);
    expect((await read()).rows).toBe(rows);
    await cluster.crash(1n);
    await startAlone('resume');
    expect((await read()).rows).toBe(rows);
  },
);

it('the log that the archiver of backups has not read outlasts a shrinking of the data', async () => {
  await startAlone('bootstrap');
  await fill(ROWS / 4);
  const node = cluster.node(1n);
  const archivedTo = node.status().applied - 10;
  await cluster.until(node.readLog(archivedTo));
  await write('drop table t');
  await write('vacuum');
  await cluster.when(() => node.status().snapshotIndex === node.status().lastIndex, 30_000);
  await cluster.run(1_000);
  expect(await cluster.until(node.readLog(archivedTo))).toBeDefined();
});

it('dirty pages cause checkpoints when memory is short, although the log does not (N9)', async () => {
  cluster.snapshot = { checkpointBytes: 2 ** 30 };
  await startAlone('bootstrap');
  await fill(ROWS);
  const { memory } = await cluster.until(cluster.node(1n).report());
  expect(memory.pageBytes).toBeLessThan(2 ** 22);
});

it('a member frees the pages that a snapshot has replaced, even if no entry follows it', async () => {
  cluster.snapshot = { ...cluster.snapshot, trailing: 0 };
  await cluster.three();
  await fill(ROWS / 2);
  await cluster.run(500);
  await cluster.crash(3n);
  await write(`update t set x = randomblob(${ROW_BYTES})`);
  await cluster.run(500);
  const returned = await cluster.start(3n, 'resume');
  await cluster.run(2_000);
  const { snapshotIndex, lastIndex, counters } = returned.status();
  expect([counters.snapshotsInstalled, snapshotIndex]).toEqual([1, lastIndex]);
  expect(cluster.process(3n).disk.image('quorate-pages').size).toBeLessThan(0.6 * DATA_BYTES);
  const sample = 'select group_concat(hex(substr(x, -4))) from t';
  expect((await cluster.execute(3n, sample)).rows).toBe((await cluster.execute(1n, sample)).rows);
});
