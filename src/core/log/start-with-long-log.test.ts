import { expect, it } from 'vitest';
import { SimulatedDisk } from '../../../proof/sim/twins/disk.ts';
import { raftOn } from '../../../test/support/log/raft-on.ts';
import { type Entry, logIndex, SeededRandom, term } from '../../common/base/index.ts';
import { encodeConfiguration } from '../../common/cluster/index.ts';
import { type DurableLog, openLog, type Recovered } from './index.ts';

const MEMBERS: Entry = {
  term: term(1),
  type: 'configuration',
  data: encodeConfiguration({ members: [{ id: 1n, address: '10.0.0.1:9001', role: 'voter' }] }),
};
const BARRIER: Entry = { term: term(2), type: 'barrier', data: new Uint8Array(8).fill(7) };

function command(fill: number, format = 1): Entry {
  const data = new Uint8Array(2000).fill(fill);
  data.set([format, 2]);
  return { term: term(2), type: 'command', data };
}

const ENTRIES = [
  MEMBERS,
  command(1),
  BARRIER,
  ...Array.from({ length: 9 }, (_, i) => command(i + 2)),
];

/** A segment holds two commands at most. */
async function write(entries: readonly Entry[], committed: number): Promise<SimulatedDisk> {
  const disk = new SimulatedDisk({ random: new SeededRandom(1) });
  const { log } = await openLog(disk.mount(), { segmentBytes: 4096 });
  await log.persist([{ kind: 'metadata', term: term(2), vote: 1n }]);
  for (const [i, entry] of entries.entries()) {
    await log.persist([{ kind: 'append', first: logIndex(i + 1), entries: [entry] }]);
  }
  log.committed = { index: committed, entry: entries[committed - 1] };
  await log.close();
  return disk;
}

async function start(
  disk: SimulatedDisk,
): Promise<{ readonly log: DurableLog; readonly recovered: Recovered }> {
  const sink = { begin: () => undefined, chunk: () => Promise.resolve() };
  return await openLog(disk.mount(), { segmentBytes: 4096, sink });
}

/** Entries whose data is in memory after a start. */
function held({ recovered }: Awaited<ReturnType<typeof start>>): number[] {
  return recovered.entries.flatMap(({ data }, i) => (data.length > 0 ? [i + 1] : []));
}

it('a start leaves committed commands in the log, from which they are read', async () => {
  const disk = await write(ENTRIES, 10);
  const started = await start(disk);
  const { log, recovered } = started;
  // Entries that are not commands hold the members and the identity of the cluster.
  expect(held(started)).toEqual([1, 3, 10, 11, 12]);
  expect(recovered.committed).toBe(10);
  const raft = raftOn(recovered);
  const { effects } = raft.step({ kind: 'tick', now: 1 });
  const commits = effects.flatMap((effect) => (effect.kind === 'commit' ? effect.entries : []));
  expect(commits.map(({ type }) => type)).toEqual(ENTRIES.slice(0, 10).map(({ type }) => type));
  expect(await log.readEntries(2, 2, 1e6)).toEqual([ENTRIES[1]]);
  await log.close();
});

it('a start loads the whole log if committed entries are missing in it, because the log may be replaced (L13)', async () => {
  const disk = await write(ENTRIES, 10);
  const other = await write([...ENTRIES.slice(0, 9), command(99), ...ENTRIES.slice(10)], 10);
  disk.put('quorate-commit', other.image('quorate-commit').content);
  const started = await start(disk);
  expect(held(started)).toEqual(ENTRIES.map((_, i) => i + 1));
  expect([started.recovered.committed, started.recovered.readFrom]).toEqual([0, 1]);
  await started.log.close();
});

it('a start loads entries of a newer release, so that they can be refused', async () => {
  const disk = await write([...ENTRIES.slice(0, 4), command(3, 9), ...ENTRIES.slice(5)], 10);
  const started = await start(disk);
  expect(held(started)).toEqual([1, 3, 4, 5, 10, 11, 12]);
  await started.log.close();
});
