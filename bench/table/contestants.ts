import type { Figures } from '../load/figures.ts';
import type { Load } from '../load/order.ts';
import { isOrmWork, type OrmWork } from '../load/orms.ts';
import { isPostgresWork } from '../load/postgres-works.ts';
import type { ClientLoad } from '../load/programs.ts';
import { type PeerWork, ROWS, type WorkName } from '../load/works.ts';
import type { Build } from '../servers/build.ts';
import type { CCluster } from '../servers/c-cluster.ts';
import type { PackageName } from '../servers/peer-packages.ts';
import { POSTGRES } from '../servers/postgres-cluster.ts';
import type { QuorateCluster } from '../servers/quorate-cluster.ts';
import { auditOf } from './audit.ts';
import type { Contestant } from './contest.ts';
import type { Stage } from './stage.ts';

/** A load through the programming interface, in the process of a node. */
export interface InProcess<Work extends Load['work'] = WorkName>
  extends Omit<Load, 'seconds' | 'firstClient'> {
  readonly work: Work;
  readonly on?: 'leader' | 'follower' | 'all';
}

/** Returns the cluster for a row, of this tree or of another build. */
export type Start = (stage: Stage, build: Build) => Promise<QuorateCluster>;

/** The cluster that most rows use. */
export const shared: Start = (stage, build) => stage.quorate(build);

/** Returns all participating builds, with that of this tree first. */
export function allBuilds(stage: Stage, start: Start): Promise<QuorateCluster[]> {
  return stage.inTurn(stage.builds, (build) => start(stage, build));
}

/** Quorate through its programming interface. */
export function inProcess(
  cluster: QuorateCluster,
  { on = 'leader', ...load }: InProcess<Load['work']>,
  name = cluster.name,
): Contestant {
  const run = async (seconds: number): Promise<Figures> => {
    if (on === 'all') return await cluster.loadEverywhere({ ...load, seconds });
    const node = on === 'leader' ? await cluster.leader() : await cluster.follower();
    return await node.load({ ...load, seconds });
  };
  const audit = auditOf(load.work, async (sql) =>
    (await cluster.leader()).ask({ order: 'query', sql }),
  );
  return { name, pids: cluster.pids, directories: cluster.directories, run, audit };
}

/** Servers with the dqlite protocol, measured with the light client or the go-dqlite driver. */
export async function overProtocol(
  stage: Stage,
  clusters: readonly (QuorateCluster | CCluster | undefined)[],
  load: Pick<ClientLoad, 'work' | 'connections' | 'perSecond'>,
  kind: 'light' | 'go' = 'light',
): Promise<Contestant[]> {
  const client = await stage.client(kind);
  if (client === undefined) return [];
  return clusters.flatMap((cluster) => {
    if (cluster === undefined) return [];
    const run = async (seconds: number): Promise<Figures> =>
      await client.load({ address: await cluster.leaderAddress(), seconds, ...load }, ROWS);
    return [{ name: cluster.name, pids: cluster.pids, directories: cluster.directories, run }];
  });
}

/** Replicating peers with a protocol of their own. */
export const OTHERS = ['hiqlite', 'rqlite'] as const;
export type OtherName = (typeof OTHERS)[number];

/** Measures hiqlite through its client in the leader's process, and rqlite over HTTP. */
export async function others(
  stage: Stage,
  work: PeerWork,
  clients: number,
  names: readonly OtherName[] = OTHERS,
): Promise<Contestant[]> {
  const clusters = await Promise.all(names.map((name) => stage[name]()));
  return clusters.flatMap((cluster) => {
    if (cluster === undefined) return [];
    const run = (seconds: number): Promise<Figures> => cluster.load(work, clients, seconds);
    return [{ name: cluster.name, pids: cluster.pids, directories: [], run }];
  });
}

/** PostgreSQL, asked over loopback by a Node process with one connection for each client. */
export async function postgres(
  stage: Stage,
  { work, clients }: InProcess<WorkName | OrmWork>,
  start = () => stage.postgres(),
): Promise<Contestant[]> {
  const cluster = isOrmWork(work) || isPostgresWork(work) ? await start() : undefined;
  if (cluster === undefined) return [];
  return [
    {
      name: POSTGRES,
      // Each connection has a server process, which the warm-up starts.
      get pids(): number[] {
        return cluster.pids();
      },
      directories: [],
      run: (seconds) => cluster.client.load({ work, clients, seconds }),
      audit: auditOf(work, (sql) => cluster.client.ask({ order: 'query', sql })),
    },
  ];
}

export const NATIVES = ['better-sqlite3', 'libsql'] as const;

/** Unreplicated engines, each alone with one client. */
export async function natives(
  stage: Stage,
  work: WorkName,
  names: readonly PackageName[] = NATIVES,
): Promise<Contestant[]> {
  const all = await Promise.all(
    names.map(async (name) => ({ name, process: await stage.native(name) })),
  );
  return all.flatMap(({ name, process }) => {
    if (process === undefined) return [];
    const run = (seconds: number): Promise<Figures> => process.load({ work, clients: 1, seconds });
    return [{ name, pids: [process.pid], directories: [], run }];
  });
}
