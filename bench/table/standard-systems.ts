import { calm } from '../load/calm.ts';
import type { Access } from '../load/order.ts';
import { STANDARD, type StandardWork } from '../load/standard/workloads.ts';
import { allEnded, type WorkerProcess } from '../load/worker-process.ts';
import type { Build } from '../servers/build.ts';
import { NODES } from '../servers/cluster.ts';
import { THREE_HOSTS } from '../servers/hosts.ts';
import { POSTGRES } from '../servers/postgres-cluster.ts';
import { ENCRYPTION_KEY, testCertificate } from '../servers/secrets.ts';
import type { Stage } from './stage.ts';

export const NATIVE = 'better-sqlite3';

/** A database with the tables of a standard workload, and the instances of its application. */
export interface StandardSystem {
  readonly name: string;
  readonly kind: 'quorate' | 'postgres' | 'native';
  readonly directories: readonly string[];
  pids(): readonly number[];
  /** For Quorate, the leader's instance is the last. */
  instances(): Promise<readonly WorkerProcess[]>;
  /** Returns as many further instances, each with a replica. The first call starts them. */
  replicas?(): Promise<readonly WorkerProcess[]>;
  /** Throws if the system escapes the delays of its simulated hosts. */
  checkDelays?(): Promise<void>;
}

/** What decides the clusters of a row. */
export interface Deployment {
  readonly work: StandardWork;
  /** All connections use TLS, and Quorate also encrypts its files. */
  readonly secured?: true;
}

/** Rows with the same purpose share their clusters. */
export function purposeOf({ work, secured }: Deployment): string {
  return secured ? `${work}-secured` : work;
}

export interface StandardAccess extends Access {
  readonly onReplicas?: true;
}

/** Returns the instances that have the clients. */
export function instancesWithClients(
  { instances, replicas = instances }: StandardSystem,
  { onReplicas }: StandardAccess,
): Promise<readonly WorkerProcess[]> {
  return onReplicas ? replicas() : instances();
}

/** Quorate's default cache holds all the data, so the others get one that does too. */
const CACHE_MIB = 1_024;

const POSTGRES_SETTINGS = [
  `shared_buffers=${CACHE_MIB}MB`,
  'random_page_cost=1.1',
  'jit=off',
  // The whole of a short run lies just after a checkpoint, so it would log far more full pages than a long one.
  'full_page_writes=off',
];

async function startQuorate(
  stage: Stage,
  deployment: Deployment,
  build: Build,
): Promise<StandardSystem> {
  const { work, secured } = deployment;
  const purpose = purposeOf(deployment);
  const secrets = secured && { tls: testCertificate(), encryptionKey: ENCRYPTION_KEY };
  const cluster = await stage.quorateFor(purpose, { ...THREE_HOSTS, ...secrets }, build);
  const sql = [...STANDARD[work].statements('sqlite'), 'analyze'];
  await (await cluster.leader()).ask({ order: 'run', sql });
  const replicas: WorkerProcess[] = [];
  return {
    name: build.name,
    kind: 'quorate',
    directories: cluster.directories,
    pids: () => [...cluster.pids, ...replicas.map(({ pid }) => pid)],
    instances: async () => {
      const leader = await cluster.leaderIndex();
      return Array.from({ length: NODES }, (_, i) => cluster.at((leader + 1 + i) % NODES));
    },
    replicas: async () => {
      while (replicas.length < NODES) {
        const replica = await cluster.startReplica({ dir: stage.directory });
        stage.atEnd(() => replica.kill(), purpose);
        replicas.push(replica);
      }
      return replicas;
    },
    checkDelays: () => stage.checkQuorateDelays(cluster),
  };
}

async function startPostgres(stage: Stage, deployment: Deployment): Promise<StandardSystem> {
  const { work, secured } = deployment;
  const cluster = await stage.startPostgres(purposeOf(deployment), THREE_HOSTS, {
    settings: POSTGRES_SETTINGS,
    instances: NODES,
    ...(secured && { tls: testCertificate() }),
  });
  const sql = [...STANDARD[work].statements('postgres'), 'vacuum analyze', 'checkpoint'];
  await cluster.client.ask({ order: 'run', sql });
  return {
    name: POSTGRES,
    kind: 'postgres',
    directories: [],
    pids: () => cluster.pids(),
    instances: async () => cluster.instances,
    checkDelays: () => stage.checkPostgresDelays(cluster),
  };
}

async function startNative(stage: Stage, work: StandardWork): Promise<StandardSystem | undefined> {
  const native = await stage.native(NATIVE);
  if (native === undefined) return undefined;
  const cache = `pragma cache_size = ${-CACHE_MIB * 1_024}`;
  // With STAT4, which Quorate's build lacks, SQLite would compile many statements again for each execution.
  const statistics = ['analyze', 'delete from sqlite_stat4', 'analyze sqlite_schema'];
  await native.ask({
    order: 'run',
    sql: [cache, ...STANDARD[work].statements('sqlite'), ...statistics],
  });
  return {
    name: NATIVE,
    kind: 'native',
    directories: [],
    pids: () => [native.pid],
    instances: async () => [native],
  };
}

/** Starts and fills the systems that take part, with this tree's build first. Each deployment has its own clusters. */
export function standardSystems(stage: Stage, deployment: Deployment): Promise<StandardSystem[]> {
  const purpose = purposeOf(deployment);
  return stage.once(`the systems for ${purpose}`, async () => {
    const starting = [
      ...stage.builds.map((build) => startQuorate(stage, deployment, build)),
      stage.optional(`${POSTGRES} for ${purpose}`, () => startPostgres(stage, deployment)),
      deployment.secured ? Promise.resolve(undefined) : startNative(stage, deployment.work),
    ];
    const systems = (await allEnded(starting)).filter((system) => system !== undefined);
    await Promise.all(systems.map((system) => calm({ pids: system.pids() })));
    for (const system of systems) await system.checkDelays?.();
    return systems;
  });
}

/** Throws unless all instances of all systems give the same answers, and all tables meet the workload's conditions. */
export async function verify(
  systems: readonly StandardSystem[],
  work: StandardWork,
  access: StandardAccess,
): Promise<void> {
  const seen = new Map<string, { readonly name: string; readonly digest: string }>();
  const check = async (system: StandardSystem): Promise<void> => {
    const { name } = system;
    // The members have acknowledged the writes of earlier rows.
    const all = [
      ...new Set([...(await system.instances()), ...(await instancesWithClients(system, access))]),
    ];
    let writes = 0;
    for (const instance of all) {
      const { acknowledged, answers } = await instance.evidence(work, access);
      writes += acknowledged;
      for (const [request, digest] of Object.entries(answers)) {
        const first = seen.get(request) ?? { name, digest };
        if (first.digest !== digest)
          throw new Error(`${name} and ${first.name} give different answers to ${request}`);
        seen.set(request, first);
      }
    }
    for (const [condition, sql] of Object.entries(STANDARD[work].violations(writes))) {
      const [row] = await all[0].query(sql);
      if (row !== undefined)
        throw new Error(`${name} breaks the condition "${condition}": ${JSON.stringify(row)}`);
    }
  };
  await allEnded(systems.map(check));
}
