import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { type DiskFault, SimulatedDisk } from '../../../proof/sim/twins/disk.ts';
import { must, QuorateError, SeededRandom } from '../../common/base/index.ts';
import { LAST_RECOVERY_FILE, openLog } from '../log/index.ts';
import { databaseImages } from './database-images.ts';
import { readDirectory } from './read-directory.ts';
import { rebuildCluster } from './rebuild-cluster.ts';
import { inspectDirectory } from './report.ts';
import { newestSurvivor } from './survivors.ts';

/** The directory of a voter of three C nodes that was killed. */
const DATA = 'testdata/dirs/1.11.1-voter3-snapshot-kill9/data';
const MEMBER = { id: 2n, address: '127.0.0.1:9742' };
const INDEX = Date.UTC(2026);

/** Files in which the directory remembers its cluster. */
const MEMORY = ['quorate-cluster', 'quorate-members', 'quorate-start'];
const NO_MEMORY = ['quorate-floor', LAST_RECOVERY_FILE.name];

function diskOf(seed: number): SimulatedDisk {
  const disk = new SimulatedDisk({ random: new SeededRandom(seed) });
  for (const name of MEMORY) disk.put(name, new Uint8Array([1]));
  // A Buffer would share its memory with the copy that the disk keeps for a crash.
  for (const name of readdirSync(DATA)) {
    disk.put(name, new Uint8Array(readFileSync(join(DATA, name))));
  }
  return disk;
}

/** The members, the end of the log and the content of the databases. */
async function stateOf(
  disk: SimulatedDisk,
): Promise<{ members: string; end: string; data: string; memory: string[] }> {
  const view = disk.mount();
  const content = await readDirectory(view, { id: MEMBER.id });
  if (content.damage !== undefined) throw content.damage;
  const { members, lastTerm, lastIndex } = content;
  const hash = createHash('sha256');
  for await (const { database, first, images } of databaseImages(content)) {
    // How the pages are grouped does not matter.
    if (first === 1) hash.update(database.name);
    hash.update(images);
  }
  return {
    members: members.map(({ id }) => id).join(),
    end: `${lastTerm}:${lastIndex}`,
    data: hash.digest('hex'),
    memory: disk.names().filter((name) => name.startsWith('quorate-') && !NO_MEMORY.includes(name)),
  };
}

async function recover(disk: SimulatedDisk): Promise<void> {
  const [lastTerm = 0, lastIndex = 0] = (await stateOf(disk)).end.split(':').map(Number);
  const progress = (): void => undefined;
  await rebuildCluster(disk.mount(), {
    member: MEMBER,
    lastTerm,
    lastIndex,
    index: INDEX,
    progress,
  });
}

test('a recovery keeps all data and only its own node, and can be repeated', async () => {
  const disk = diskOf(1);
  const before = await stateOf(disk);
  expect(before.members).toBe('1,2,3');
  await recover(disk);
  expect(await stateOf(disk)).toEqual({ ...before, members: '2', end: `2:${INDEX}`, memory: [] });
  await recover(disk);
  expect(await stateOf(disk)).toEqual({
    ...before,
    members: '2',
    end: `3:${INDEX + 1}`,
    memory: [],
  });
  const [lastTerm, lastIndex] = before.end.split(':').map(Number);
  const recorded = await LAST_RECOVERY_FILE.load(disk.mount());
  expect(recorded).toMatchObject({ lastTerm, lastIndex, index: INDEX + 1 });
});

test('a checkpoint does not disturb a recovery, and is not used after it', async () => {
  const disk = diskOf(1);
  const { log, recovered } = await openLog(disk.mount());
  const { lastIndex, entries } = recovered;
  const snapshot = must(recovered.snapshot, 'no snapshot');
  await log.pages.begin();
  await log.finishCheckpoint(snapshot, { index: lastIndex, entry: must(entries.at(-1)) }, []);
  await log.close();
  expect(await inspectDirectory(disk.mount(), undefined)).toMatchObject({
    checkpointIndex: snapshot.index,
  });
  const { data } = await stateOf(disk);
  await recover(disk);
  expect(await inspectDirectory(disk.mount(), undefined)).toMatchObject({ checkpointIndex: 0 });
  expect(await stateOf(disk)).toMatchObject({ data, end: `2:${INDEX}` });
  const placed = vi.fn(() => Promise.resolve(true));
  const sink = { begin: () => undefined, chunk: () => Promise.resolve(), placed };
  const restarted = await openLog(disk.mount(), { sink });
  expect(restarted.recovered.state?.index).toBe(INDEX);
  expect(placed).not.toHaveBeenCalled();
  await restarted.log.close();
});

test('a recovery leaves a directory unchanged if it was written to after it was chosen', async () => {
  const disk = diskOf(1);
  const options = { member: MEMBER, index: INDEX, progress: () => undefined };
  const recovery = rebuildCluster(disk.mount(), { ...options, lastTerm: 1, lastIndex: 71 });
  await expect(recovery).rejects.toThrow(/changed after it was inspected/);
});

test.each<[string, DiskFault]>([
  ['a failing disk', { kind: 'error', code: 'EIO' }],
  ['a full disk', { kind: 'error', code: 'ENOSPC' }],
])(
  '%s or a loss of power at any moment leaves the old directory or the new one',
  async (_, fault) => {
    const whole = diskOf(1);
    const before = await stateOf(whole);
    const first = whole.calls;
    await recover(whole);
    const calls = whole.calls - first;
    const ends = new Set<string>();
    const problems = new Set<string>();
    // Most calls write the new beginning; each of the last ones is a step of its own.
    for (let failing = 1; failing <= calls; failing += failing < calls - 36 ? 29 : 1) {
      const disk = diskOf(failing);
      const at = disk.calls + failing;
      disk.setFault(() => (disk.calls >= at ? fault : undefined));
      await recover(disk).catch((error: unknown) => {
        if (!(error instanceof QuorateError) && !String(error).includes('DiskError')) throw error;
      });
      disk.setFault(undefined);
      disk.crash();
      if (disk.names().includes('quorate-recovery')) {
        // It can be run again, whether or not it had taken effect.
        const report = await inspectDirectory(disk.mount(), { ...MEMBER, isWaiting: false });
        newestSurvivor([{ ...report, name: 'it', dir: 'it', id: MEMBER.id }]);
        for (const problem of report.problems) problems.add(problem);
      }
      // A start completes an interrupted call.
      const { log } = await openLog(disk.mount());
      await log.close();
      const left = await stateOf(disk);
      expect(left.data).toBe(before.data);
      const isOld = left.members === '1,2,3' && left.end === before.end;
      expect(isOld || left.members === '2').toBe(true);
      expect(left.memory.sort()).toEqual(isOld ? MEMORY : []);
      ends.add(left.members);
      await recover(disk);
      expect(await stateOf(disk)).toMatchObject({ members: '2', data: before.data });
    }
    expect([...ends].sort()).toEqual(['1,2,3', '2']);
    expect([...problems]).toEqual([expect.stringContaining('a recovery was interrupted')]);
  },
);
