import { readdirSync } from 'node:fs';
import { type Figures, rateOf } from '../load/figures.ts';
import type { LoadProgram } from '../load/programs.ts';
import { ROWS, withClient } from '../load/works.ts';
import type { BenchCluster } from '../servers/cluster.ts';
import { allBuilds, shared } from '../table/contestants.ts';
import type { Stage } from '../table/stage.ts';
import { Growth } from './growing-database.ts';
import { idleConnections } from './idle-connections.ts';
import type { Probe, Sample, Scale, Subject } from './probe.ts';

const WHO = ['quorate', 'C dqlite'];
const FEW = 10;
const MANY = 1_000;
const WRITERS = 8;
const QUERY = (steps: number): string =>
  `with recursive n(i) as (select 1 union all select i + 1 from n where i < ${steps}) select sum(i % 7) as s from n`;
const CALIBRATION = 1_000_000;
/** A small number, so that a slow server takes a snapshot within a minute. */
const SNAPSHOT_ENTRIES = 200;
/** Maximum number of loads until one of them has seen a snapshot. */
const RUNS_MAX = 40;

/** Inserts rows from a few connections, in the same way for each kind of server. */
async function inserts(stage: Stage, cluster: BenchCluster, scale: Scale): Promise<Figures> {
  const client: LoadProgram | undefined = await stage.lightClient();
  if (client === undefined) throw new Error(stage.whyAbsent('the light client'));
  const { seconds } = scale;
  const address = await cluster.leaderAddress();
  return await client.load({ address, work: 'insert', connections: WRITERS, seconds }, ROWS);
}

function p99Of(figures: Figures): string {
  return `p99 ${(figures.p99 / 1_000).toFixed(1)} ms, max ${(figures.max / 1_000).toFixed(1)} ms`;
}

async function connections(stage: Stage, cluster: BenchCluster, scale: Scale): Promise<Sample> {
  const address = await cluster.leaderAddress();
  const costs: number[] = [];
  // This warm-up prevents that late compilation looks like a cost of few connections.
  await inserts(stage, cluster, scale);
  for (const count of [FEW, MANY]) {
    const close = await idleConnections(address, count);
    try {
      costs.push(1e6 / rateOf(await inserts(stage, cluster, scale)));
    } finally {
      close();
    }
  }
  const [few = Number.NaN, many = Number.NaN] = costs;
  return { value: many / few, note: `${few.toFixed(0)} µs, then ${many.toFixed(0)} µs` };
}

/** Measures the second of two queries, because the first may still be compiled. */
async function secondsPerStep(
  client: Parameters<Parameters<typeof withClient>[1]>[0],
): Promise<number> {
  let took = 0;
  for (let i = 0; i < 2; i++) {
    const from = performance.now();
    await client.query(QUERY(CALIBRATION), [], { timeoutMs: 120_000 });
    took = (performance.now() - from) / 1_000;
  }
  return took / CALIBRATION;
}

/** Starts a query of about this many seconds before the inserts, which do not wait for it. */
async function longQuery(stage: Stage, cluster: BenchCluster, scale: Scale): Promise<Sample> {
  return await withClient([await cluster.leaderAddress()], async (client) => {
    const perStep = await secondsPerStep(client);
    // This warm-up prevents that late compilation looks like a cost of having no query.
    await inserts(stage, cluster, scale);
    const before = await inserts(stage, cluster, scale);
    const leader = await cluster.leaderAddress();
    const started = performance.now();
    const seconds = Math.max(scale.querySeconds, scale.seconds * 2);
    const query = client.query(QUERY(Math.round(seconds / perStep)), [], { timeoutMs: 300_000 });
    let ran = 0;
    const ended = query.then(
      () => '',
      (error: unknown) => String(error),
    );
    const timed = ended.then((text) => {
      ran = (performance.now() - started) / 1_000;
      return text;
    });
    const during = await inserts(stage, cluster, scale);
    const failure = await timed;
    if (failure !== '') throw new Error(`the query: ${failure}`);
    const moved = (await cluster.leaderAddress()) === leader ? 'no election' : 'ANOTHER LEADER';
    const note = `query ${ran.toFixed(1)} s; before: ${p99Of(before)}; during: ${p99Of(during)}; ${moved}`;
    return { value: during.p99 / before.p99, note };
  });
}

/**
 * Compares the same load on a cluster that takes snapshots often, and on one that takes none meanwhile. The second one
 * ends before the first one starts, since two of the largest size would not fit into memory.
 */
async function underSnapshots(quiet: Growth, start: () => Promise<Growth>): Promise<Sample> {
  const { insert: before } = await quiet.at(100);
  await quiet.cluster.stop();
  if (before.operations === 0) throw new Error('no insert was acknowledged within the run');
  const busy = await start();
  await busy.at(100);
  const from = newestSnapshot(busy.cluster);
  let worst: Figures | undefined;
  let to = from;
  let runs = 0;
  for (; runs < RUNS_MAX && to === from; runs++) {
    const during = await busy.insert();
    to = newestSnapshot(busy.cluster);
    if (worst === undefined || during.p99 > worst.p99) worst = during;
  }
  await busy.cluster.stop();
  if (to === from || worst === undefined) throw new Error(`no snapshot within ${runs} runs`);
  const note = `without: ${p99Of(before)}; with, the worst of ${runs} runs: ${p99Of(worst)}; newest snapshot: entry ${from}, then ${to}`;
  return { value: worst.p99 / before.p99, note };
}

/** Returns the last entry covered by a snapshot on any disk. */
function newestSnapshot({ directories }: BenchCluster): number {
  const names = directories.flatMap((directory) => readdirSync(directory));
  const indices = names.map((name) => Number(/^snapshot-\d+-(\d+)-\d+$/.exec(name)?.[1] ?? 0));
  return Math.max(0, ...indices);
}

async function onBoth(
  stage: Stage,
  scale: Scale,
  measure: (stage: Stage, cluster: BenchCluster, scale: Scale) => Promise<Sample>,
): Promise<Subject[]> {
  const clusters = [...(await allBuilds(stage, shared)), await stage.c()];
  return clusters.flatMap((cluster) =>
    cluster === undefined
      ? []
      : [{ name: cluster.name, measure: () => measure(stage, cluster, scale) }],
  );
}

async function snapshotSubjects(stage: Stage, scale: Scale): Promise<Subject[]> {
  const options = { snapshotEntries: SNAPSHOT_ENTRIES };
  const c = await Growth.c(stage, scale);
  const quorate: Subject = {
    name: 'quorate',
    measure: async () =>
      await underSnapshots(await Growth.quorate(stage, scale), () =>
        Growth.quorate(stage, scale, 'snapshots', options),
      ),
  };
  if (c === undefined) return [quorate];
  const other = async (): Promise<Growth> => {
    const growth = await Growth.c(stage, scale, 'snapshots', options);
    if (growth === undefined) throw new Error('C dqlite is gone');
    return growth;
  };
  return [quorate, { name: 'C dqlite', measure: () => underSnapshots(c, other) }];
}

export const FLAT_PROBES: readonly Probe[] = [
  {
    id: 'flat-connections',
    title: `cost of an insert with ${MANY} idle connections / with ${FEW}, ${WRITERS} writers`,
    unit: '×',
    who: WHO,
    subjects: async (stage, scale) => await onBoth(stage, scale, connections),
  },
  {
    id: 'long-query',
    title: `p99 of inserts during a long query / before it, ${WRITERS} writers`,
    unit: '×',
    who: WHO,
    subjects: async (stage, scale) => await onBoth(stage, scale, longQuery),
  },
];

/** This is the last probe, because it ends the clusters of the other probes of growth. */
export const SNAPSHOT_PROBE: Probe = {
  id: 'snapshot',
  title: 'p99 of inserts while snapshots are taken / without, all data',
  unit: '×',
  once: true,
  who: WHO,
  subjects: snapshotSubjects,
};
