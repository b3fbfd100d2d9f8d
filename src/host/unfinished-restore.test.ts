import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { type DiskFault, SimulatedDisk } from '../../proof/sim/twins/disk.ts';
import { inspectDirectory } from '../app/directories/inspect.ts';
import {
  logIndex,
  PAGE_SIZE_BYTES,
  QuorateError,
  SeededRandom,
  utf8,
} from '../common/base/index.ts';
import { bootstrapWithDatabases } from '../core/node/index.ts';
import { readDirectory } from '../core/offline/index.ts';
import { readIdentity } from './identity.ts';
import { refuseUnfinished, restoreInto } from './unfinished-restore.ts';

const IDENTITY = { id: 7n, address: '127.0.0.1:9001' };
const PAGES = 3;

async function restore(disk: SimulatedDisk): Promise<void> {
  const view = disk.mount();
  const chunks = async function* (): AsyncGenerator<Uint8Array> {
    const images = new Uint8Array(PAGES * PAGE_SIZE_BYTES);
    new DataView(images.buffer).setUint32(28, PAGES);
    yield images;
  };
  const databases = [{ name: 'app', pages: PAGES, chunks }];
  const index = logIndex(Date.UTC(2026));
  await restoreInto(view, IDENTITY, () =>
    bootstrapWithDatabases(view, { ...IDENTITY, index, databases }),
  );
}

/** Returns whether a start finds no node, an unfinished restore, or all databases. */
async function stateOf(disk: SimulatedDisk): Promise<'empty' | 'unfinished' | 'whole'> {
  const view = disk.mount();
  const content = await readDirectory(view);
  if (content.damage !== undefined) throw content.damage;
  if ((await readIdentity(view)) !== undefined) {
    expect(content.databases).toMatchObject([{ name: 'app', pages: PAGES }]);
    return 'whole';
  }
  const refusal: unknown = await refuseUnfinished(view).catch((error: unknown) => error);
  if (refusal !== undefined) {
    expect(refusal).toMatchObject({ message: expect.stringMatching(/Run quorate restore again/) });
    return 'unfinished';
  }
  expect(content.loaded).toMatchObject({ term: 0, lastIndex: 0 });
  return 'empty';
}

const KILLS = ['crash-before', 'crash-after', 'kill-after'] as const;

/** So small that no segments are prepared, whose zeros would take most of the time. */
const diskOf = (seed: number): SimulatedDisk =>
  new SimulatedDisk({ random: new SeededRandom(seed), capacityBytes: 1_000_000 });

test('after a kill or a power loss at any moment there is nothing, an unfinished directory that no node starts on, or everything', async () => {
  const whole = diskOf(1);
  await restore(whole);
  expect(await stateOf(whole)).toBe('whole');
  const seen = new Set<string>();
  for (let at = 1; at <= whole.calls; at++) {
    const disk = diskOf(at);
    const kind = KILLS[at % KILLS.length];
    disk.setFault(({ number }) => (number === at ? { kind } : undefined));
    await restore(disk).catch(() => undefined);
    disk.setFault(undefined);
    const state = await stateOf(disk);
    seen.add(state);
    if (state === 'whole') continue;
    await restore(disk);
    expect(await stateOf(disk)).toBe('whole');
  }
  expect([...seen].sort()).toEqual(['empty', 'unfinished', 'whole']);
});

test('a failure leaves the directory as it was, even one that a kill has left unfinished', async () => {
  const fault: DiskFault = { kind: 'error', code: 'ENOSPC' };
  const isLarge = (disk: SimulatedDisk) => disk.names().some((name) => /tmp-snap/.test(name));
  for (const before of ['empty', 'unfinished'] as const) {
    const disk = diskOf(1);
    if (before === 'unfinished') {
      disk.setFault(({ kind }) =>
        kind === 'write' && isLarge(disk) ? { kind: 'kill-after' } : undefined,
      );
      await restore(disk).catch(() => undefined);
    }
    disk.setFault(({ kind }) => (kind === 'write' && isLarge(disk) ? fault : undefined));
    await expect(restore(disk)).rejects.toMatchObject({ code: 'DISK_FULL' });
    disk.setFault(undefined);
    expect(await stateOf(disk)).toBe(before);
    expect(disk.names()).toEqual(before === 'empty' ? [] : ['quorate-restoring']);
  }
});

test('inspecting the directory of an interrupted restore advises to restore again', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'quorate-unfinished-'));
  writeFileSync(join(dir, 'quorate-restoring'), '');
  await expect(inspectDirectory(dir)).rejects.toThrow(/Run quorate restore again/);
  rmSync(dir, { recursive: true });
});

test('a restore refuses a directory that has a log, even without info.yaml', async () => {
  const disk = diskOf(1);
  await restore(disk);
  await disk.mount().remove('info.yaml');
  const before = disk.names();
  await expect(restore(disk)).rejects.toMatchObject({ code: 'ALREADY_BOOTSTRAPPED' });
  expect(disk.names()).toEqual(before);
  const damaged = diskOf(1);
  damaged.put('0000000000000001-0000000000000002', utf8('no segment'));
  await expect(restore(damaged)).rejects.toBeInstanceOf(QuorateError);
  expect(damaged.names()).toHaveLength(1);
});
