import { SimulatedDisk } from '../../../proof/sim/twins/disk.ts';
import {
  type Disk,
  logIndex,
  must,
  type Random,
  randomBelow,
  SeededRandom,
} from '../../../src/common/base/index.ts';
import { EncryptedDisk } from '../../../src/common/platform/encryption/encrypted-disk.ts';
import { FileCipher, parseFileKeys } from '../../../src/common/platform/index.ts';
import { encodeSnapshotDatabase, encodeSnapshotHeader } from '../../../src/common/wire/index.ts';
import { readWhole, withFile } from '../../../src/core/log/files/whole-file.ts';
import { type DurableLog, openLog, sortListing } from '../../../src/core/log/index.ts';
import type { SnapshotInfo } from '../../../src/core/raft/index.ts';
import { type Databases, MEMBER, type Step } from './history.ts';

const KEYS = parseFileKeys('ab'.repeat(32));
const SEGMENT_BYTES = 96 * 1024;

export type Files = ReadonlyMap<string, Uint8Array>;

export function diskWith(files: Files, seed = 1): SimulatedDisk {
  const disk = new SimulatedDisk({ random: new SeededRandom(seed) });
  for (const [name, bytes] of files) disk.put(name, bytes.slice());
  return disk;
}

export function mount(disk: SimulatedDisk, isEncrypted: boolean): Disk {
  const cipher = (): FileCipher => new FileCipher(Uint8Array.from({ length: 64 }, (_, i) => i));
  return isEncrypted ? new EncryptedDisk(disk.mount(), KEYS, cipher) : disk.mount();
}

export async function filesOf(disk: Disk): Promise<Files> {
  const files = new Map<string, Uint8Array>();
  for (const file of await disk.list()) files.set(file.name, await readWhole(disk, file));
  return files;
}

/** Writes a history as a node does, with snapshots and checkpoints at random entries. */
export async function writeDirectory(
  disk: Disk,
  history: readonly Step[],
  random: Random,
): Promise<void> {
  const below = (limit: number): number => randomBelow(random, limit);
  const { log } = await openLog(disk, { segmentBytes: SEGMENT_BYTES });
  const configuration = { members: [MEMBER] };
  await log.bootstrap(configuration);
  await log.persist([{ kind: 'metadata', term: must(history.at(-1)).entry.term, vote: MEMBER.id }]);
  while (log.lastIndex < history.length) {
    const steps = history.slice(log.lastIndex, log.lastIndex + 1 + below(3));
    const entries = steps.map(({ entry }) => entry);
    await log.persist([{ kind: 'append', first: logIndex(log.lastIndex + 1), entries }]);
    const { entry, after, isWhole } = must(steps.at(-1));
    const index = logIndex(log.lastIndex);
    log.committed = { index, entry };
    const info = { index, term: entry.term, configurationIndex: logIndex(1), configuration };
    if (isWhole && below(14) === 0) await writeSnapshot(log, info, after, below(30));
    if (isWhole && below(8) === 0) await writeCheckpoint(log, info, after);
  }
  await log.close();
  await reopenSegments(disk, below(3));
}

async function writeSnapshot(
  log: DurableLog,
  info: SnapshotInfo,
  databases: Databases,
  trailing: number,
): Promise<void> {
  const content = Buffer.concat([
    encodeSnapshotHeader(databases.size),
    ...[...databases].flatMap(([name, images]) => [
      encodeSnapshotDatabase({ name, pages: images.length }),
      ...images,
    ]),
  ]);
  const writer = await log.beginSnapshot(info, content.length, trailing);
  await writer.write(content);
  await writer.finish();
}

async function writeCheckpoint(
  log: DurableLog,
  info: SnapshotInfo,
  databases: Databases,
): Promise<void> {
  await log.pages.begin();
  for (const [database, all] of databases) {
    const numbers = all.map((_, i) => i + 1);
    const images = new Uint8Array(Buffer.concat(all));
    await log.pages.write({ database, pages: all.length, isNew: true, numbers, images });
  }
  await log.finishCheckpoint(info, must(log.committed), [...databases.keys()]);
}

/** Turns the last segments into open ones, as a killed node leaves them. */
async function reopenSegments(disk: Disk, count: number): Promise<void> {
  const { closed, snapshots } = sortListing(await disk.list());
  const recent = closed.filter(
    ({ first }, i) => i >= closed.length - count && first > (snapshots.at(-1)?.index ?? 1),
  );
  for (const [i, { name, sizeBytes }] of recent.entries()) {
    await withFile(disk, name, 'write', (file) => file.write(sizeBytes, [new Uint8Array(2048)]));
    await disk.rename(name, `open-${i + 1}`);
  }
}
