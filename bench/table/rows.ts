import { calm } from '../load/calm.ts';
import { isPostgresWork } from '../load/postgres-works.ts';
import type { ClientLoad } from '../load/programs.ts';
import {
  BALLAST,
  BIG,
  type LARGE,
  LARGE_BYTES,
  STEP,
  STEP_BYTES,
  type WorkName,
} from '../load/works.ts';
import { OWN_BUILD } from '../servers/build.ts';
import type { ClusterOptions } from '../servers/cluster.ts';
import type { PackageName } from '../servers/peer-packages.ts';
import { POSTGRES } from '../servers/postgres-cluster.ts';
import type { QuorateCluster } from '../servers/quorate-cluster.ts';
import { ENCRYPTION_KEY, testCertificate } from '../servers/secrets.ts';
import type { Contestant } from './contest.ts';
import {
  allBuilds,
  type InProcess,
  inProcess,
  NATIVES,
  natives,
  OTHERS,
  type OtherName,
  others,
  overProtocol,
  postgres,
  type Start,
  shared,
} from './contestants.ts';
import { CALL_ROWS, HOSTS_ROWS, ORM_ROWS } from './postgres-rows.ts';
import type { Row } from './row.ts';
import type { Stage } from './stage.ts';
import { STANDARD_ROWS } from './standard-rows.ts';

const QUORATE = 'quorate';
const ONE_NATIVE = ['better-sqlite3'] as const;
const PLAIN = 'without TLS';
const PLAIN_FILES = 'plain files';
const C = 'C dqlite';

function insertRow(
  id: string,
  title: string,
  how: InProcess,
  besides: readonly (PackageName | OtherName | typeof POSTGRES)[] = [],
  start = shared,
): Row {
  return {
    id,
    title,
    who: [QUORATE, C, ...besides],
    contestants: async (stage) => [
      ...(await allBuilds(stage, start)).map((cluster) => inProcess(cluster, how)),
      ...(await overProtocol(stage, [await stage.c()], {
        work: how.work === 'insert-scattered' ? 'random' : 'insert',
        connections: how.clients,
      })),
      ...(besides.includes(POSTGRES) ? await postgres(stage, how) : []),
      ...(await others(
        stage,
        'insert',
        how.clients,
        OTHERS.filter((name) => besides.includes(name)),
      )),
      ...(await natives(
        stage,
        how.work,
        NATIVES.filter((name) => besides.includes(name)),
      )),
    ],
  };
}

/** Starts a warm cluster with its own options. */
function ownCluster(purpose: string, options: ClusterOptions): Start {
  return (stage, build) =>
    stage.once(`${build.name} for ${purpose}, warm`, async () => {
      const cluster = await stage.quorateFor(purpose, options, build);
      await cluster.warmUp(stage.warmUpSeconds);
      return cluster;
    });
}

/** Nodes that run everything on one thread. */
const inlineCluster = ownCluster('inline', { threads: false });

const leaseCluster = ownCluster('lease', { dqliteReads: 'lease' });

/** Measures the cost of encryption between nodes: the same load on a cluster with it and on one without. */
function tlsRow(clients: number): Row {
  const cluster: Start = (stage, build) =>
    ownCluster('tls', { tls: testCertificate() })(stage, build);
  return {
    id: `insert-${clients}-tls`,
    title: `INSERT, ${clients} ${clients === 1 ? 'client' : 'clients'} in process, TLS between nodes`,
    who: [QUORATE, PLAIN],
    contestants: async (stage) => {
      const load = { work: 'insert', clients } as const;
      return [
        inProcess(await cluster(stage, OWN_BUILD), load),
        inProcess(await stage.quorate(), load, PLAIN),
      ];
    },
    purposes: ['tls'],
  };
}

function protocolRow(
  id: string,
  title: string,
  load: Pick<ClientLoad, 'work' | 'connections' | 'perSecond'>,
  kind: 'light' | 'go' = 'light',
): Row {
  return {
    id,
    title,
    who: [QUORATE, C],
    contestants: async (stage) => {
      const clusters = [...(await allBuilds(stage, shared)), await stage.c()];
      return await overProtocol(stage, clusters, load, kind);
    },
  };
}

/** Measures the same with a lease for C's clients. */
function leaseRow(connections: number): Row {
  return {
    id: `select-${connections}-lease`,
    title: `SELECT by key over the protocol, lease, ${connections} ${connections === 1 ? 'connection' : 'connections'}`,
    who: [QUORATE, C],
    contestants: async (stage) => {
      const clusters = [...(await allBuilds(stage, leaseCluster)), await stage.c()];
      return await overProtocol(stage, clusters, { work: 'select', connections });
    },
    purposes: ['lease'],
  };
}

function nativeRow(id: string, title: string, how: InProcess): Row {
  return {
    id,
    title,
    who: [QUORATE, ...(isPostgresWork(how.work) ? [POSTGRES] : []), ...NATIVES],
    contestants: async (stage) => {
      if (isScan(how.work)) await stage.once('a million rows', () => fillBig(stage));
      const clusters = await allBuilds(stage, shared);
      return [
        ...clusters.map((cluster) => inProcess(cluster, how)),
        ...(await postgres(stage, how)),
        ...(await natives(stage, how.work)),
      ];
    },
  };
}

async function fillBig(stage: Stage): Promise<void> {
  for (const cluster of await allBuilds(stage, shared)) {
    await (await cluster.leader()).ask({ order: 'run', sql: BIG });
  }
  for (const name of NATIVES) await (await stage.native(name))?.ask({ order: 'run', sql: BIG });
}

/** Memory for pages. The large rows have four times as much data. */
const LARGE_MEMORY_BYTES = 2 ** 28;
const largeCluster = ownCluster('large', { memoryBytes: LARGE_MEMORY_BYTES });

async function fillLarge(cluster: QuorateCluster): Promise<void> {
  const steps = Array.from({ length: LARGE_BYTES / STEP_BYTES }, () => STEP);
  await (await cluster.leader()).ask({ order: 'run', sql: [BALLAST, ...steps] });
  await calm(cluster);
}

/** What encryption of files costs: the same load on a cluster with it and on one without. */
function encryptedRow(id: string, title: string, load: InProcess): Row {
  const memoryBytes = LARGE_MEMORY_BYTES;
  const starts: readonly [name: string, start: Start][] = [
    [QUORATE, ownCluster('encryption', { memoryBytes, encryptionKey: ENCRYPTION_KEY })],
    [PLAIN_FILES, ownCluster('plain files', { memoryBytes })],
  ];
  return {
    id,
    title,
    who: [QUORATE, PLAIN_FILES],
    contestants: async (stage) => {
      const contestants: Contestant[] = [];
      for (const [name, start] of starts) {
        const cluster = await start(stage, OWN_BUILD);
        if (load.work === 'select-large')
          await stage.once(`1 GB, ${name}`, () => fillLarge(cluster));
        contestants.push(inProcess(cluster, load, name));
      }
      return contestants;
    },
    purposes: ['encryption', 'plain files'],
  };
}

/**
 * Uses more data than fits into the memory for pages, beside SQLite with a cache of the same size. The system's cache
 * may contain the rest.
 */
function largeRow(work: keyof typeof LARGE, title: string): Row {
  return {
    id: work,
    title,
    who: [QUORATE, ...ONE_NATIVE],
    contestants: async (stage) => {
      const clusters = await allBuilds(stage, largeCluster);
      await stage.once('1 GB', async () => {
        for (const cluster of clusters) await fillLarge(cluster);
        const steps = Array.from({ length: LARGE_BYTES / STEP_BYTES }, () => STEP);
        const cache = `pragma cache_size = ${-LARGE_MEMORY_BYTES / 1024}`;
        const native = await stage.native('better-sqlite3');
        await native?.ask({ order: 'run', sql: [cache, BALLAST, ...steps] });
      });
      const how = { work, clients: 8, consistency: 'local' } as const;
      return [
        ...clusters.map((cluster) => inProcess(cluster, how)),
        ...(await natives(stage, work, ONE_NATIVE)),
      ];
    },
    purposes: ['large'],
  };
}

function isScan(work: WorkName): boolean {
  return work === 'aggregate' || work === 'group' || work === 'order';
}

/** Compares with the same kind of read of the other replicating servers. */
function readRow(clients: number, consistency: 'linearizable' | 'local'): Row {
  return {
    id: `select-${consistency}-${clients}`,
    title: `SELECT by key in process, ${consistency}, ${clients} ${clients === 1 ? 'client' : 'clients'}`,
    who: [QUORATE, ...OTHERS],
    contestants: async (stage) => {
      const how = { work: 'select', clients, consistency } as const;
      const work = consistency === 'local' ? 'select-local' : 'select';
      return [
        ...(await allBuilds(stage, shared)).map((cluster) => inProcess(cluster, how)),
        ...(await others(stage, work, clients)),
      ];
    },
  };
}

function transactionRow(name: 'inserts' | 'selects' | 'mixed', title: string): Row {
  const how = { work: `transaction-${name}`, clients: 1 } as const;
  return nativeRow(how.work, title, how);
}

/** Time between any two nodes and back; clients are near the leader. */
const DISTANCES_MS = [0.2, 2, 20, 80];

function distanceRows(roundTripMs: number): Row[] {
  const options = { roundTripMs };
  const purpose = `rtt-${roundTripMs}`;
  const start: Start = (stage, build) => stage.quorateFor(purpose, options, build);
  return [1, 64].map((connections) => ({
    id: `${purpose}-${connections}`,
    title: `INSERT over the protocol, ${connections === 1 ? '1 connection' : `${connections} connections`}, ${roundTripMs} ms between nodes and back`,
    who: [QUORATE, C],
    contestants: async (stage) => {
      const clusters = [...(await allBuilds(stage, start)), await stage.cFor(purpose, options)];
      return await overProtocol(stage, clusters, { work: 'insert', connections });
    },
    purposes: [purpose],
  }));
}

/** The rows of the table, in order. */
export const ALL_ROWS: readonly Row[] = [
  ...HOSTS_ROWS,
  ...ORM_ROWS,
  ...CALL_ROWS,
  insertRow('insert-1', 'single-row INSERT, 1 client in process', { work: 'insert', clients: 1 }, [
    ...OTHERS,
    'better-sqlite3',
  ]),
  insertRow(
    'insert-8',
    'INSERT, 8 clients in process on the leader',
    { work: 'insert', clients: 8 },
    OTHERS,
  ),
  insertRow(
    'insert-64',
    'INSERT, 64 clients in process on the leader',
    { work: 'insert', clients: 64 },
    [POSTGRES, ...OTHERS, ...NATIVES],
  ),
  {
    ...insertRow(
      'insert-1-inline',
      'single-row INSERT, 1 client in process, threads: false',
      { work: 'insert', clients: 1 },
      [],
      inlineCluster,
    ),
    purposes: ['inline'],
  },
  {
    ...insertRow(
      'insert-64-inline',
      'INSERT, 64 clients in process on the leader, threads: false',
      { work: 'insert', clients: 64 },
      NATIVES,
      inlineCluster,
    ),
    purposes: ['inline'],
  },
  insertRow('insert-64-follower', 'INSERT, 64 clients in process on a follower', {
    work: 'insert',
    clients: 64,
    on: 'follower',
  }),
  insertRow('insert-64-scattered', 'INSERT, 64 clients, random keys, two indexes', {
    work: 'insert-scattered',
    clients: 64,
  }),
  tlsRow(1),
  tlsRow(64),
  protocolRow('insert-1-protocol', 'INSERT over the protocol, 1 connection', {
    work: 'insert',
    connections: 1,
  }),
  protocolRow('insert-64-protocol', 'INSERT over the protocol, 64 connections', {
    work: 'insert',
    connections: 64,
  }),
  protocolRow(
    'insert-64-go',
    'INSERT with the go-dqlite driver, 64 connections',
    { work: 'insert', connections: 64 },
    'go',
  ),
  protocolRow(
    'select-64-go',
    'SELECT by key with the go-dqlite driver, 64 connections',
    { work: 'select', connections: 64 },
    'go',
  ),
  protocolRow('select-1', 'SELECT by key over the protocol, 1 connection', {
    work: 'select',
    connections: 1,
  }),
  protocolRow('select-8', 'SELECT by key over the protocol, 8 connections', {
    work: 'select',
    connections: 8,
  }),
  protocolRow('select-64', 'SELECT by key over the protocol, 64 connections', {
    work: 'select',
    connections: 64,
  }),
  leaseRow(1),
  leaseRow(8),
  leaseRow(64),
  nativeRow('select-local', 'SELECT by key in process, local, synchronous', {
    work: 'select-local',
    clients: 1,
  }),
  readRow(1, 'linearizable'),
  readRow(8, 'linearizable'),
  readRow(64, 'linearizable'),
  readRow(1, 'local'),
  readRow(8, 'local'),
  readRow(64, 'local'),
  nativeRow('select-linearizable', 'SELECT by key in process, linearizable, 64 waiting', {
    work: 'select',
    clients: 64,
  }),
  nativeRow('select-lease', 'SELECT by key in process, lease, 64 waiting', {
    work: 'select',
    clients: 64,
    consistency: 'lease',
  }),
  {
    id: 'batch-1000',
    title: '1,000 rows as one batch (C: by one statement)',
    who: [QUORATE, C, ...OTHERS, ...NATIVES],
    contestants: async (stage) => {
      const one = { work: 'batch-1000', clients: 1 } as const;
      const statement = { work: 'rows', connections: 1 } as const;
      return [
        ...(await allBuilds(stage, shared)).map((cluster) => inProcess(cluster, one)),
        ...(await overProtocol(stage, [await stage.c()], statement)),
        ...(await others(stage, one.work, 1)),
        ...(await natives(stage, one.work)),
      ];
    },
  },
  transactionRow('inserts', 'transactions of 100 INSERTs in process'),
  transactionRow('selects', 'transactions of 100 SELECTs by key in process'),
  transactionRow('mixed', 'transactions of 5 statements in process'),
  protocolRow('rows-1000', '1,000 rows by one statement over the protocol', {
    work: 'rows',
    connections: 1,
  }),
  protocolRow('statements-1000', 'statements of transactions of 1,000, 1 connection', {
    work: 'begin',
    connections: 1,
  }),
  protocolRow(
    'reading-8',
    'statements of transactions that read two rows, over the protocol, 8 connections',
    { work: 'look', connections: 8 },
  ),
  protocolRow(
    'control-plane',
    'what a Kubernetes control plane asks, over the protocol, 50 connections',
    { work: 'control-plane', connections: 50 },
  ),
  nativeRow('aggregate', 'aggregate over 1,000,000 rows', {
    work: 'aggregate',
    clients: 1,
  }),
  nativeRow('aggregate-2', 'aggregate over 1,000,000 rows, two at once beside one alone', {
    work: 'aggregate',
    clients: 2,
  }),
  nativeRow('group', 'GROUP BY over 1,000,000 rows', { work: 'group', clients: 1 }),
  nativeRow('order', 'ORDER BY over 1,000,000 rows', { work: 'order', clients: 1 }),
  protocolRow('open-100', 'open loop, 100 INSERTs due each second, 64 connections', {
    work: 'insert',
    connections: 64,
    perSecond: 100,
  }),
  protocolRow('open-select', 'open loop, 500 SELECTs due each second, 64 connections', {
    work: 'select',
    connections: 64,
    perSecond: 500,
  }),
  {
    id: 'open-1000',
    title: 'open loop, 1,000 INSERTs due each second, 64 connections',
    // This rate is higher than disk and network allow with one transaction at a time.
    who: [QUORATE],
    contestants: async (stage) => {
      const load = { work: 'insert', connections: 64, perSecond: 1_000 } as const;
      return await overProtocol(stage, await allBuilds(stage, shared), load);
    },
  },
  largeRow('select-large', 'SELECT of any row of 1 GB, 256 MiB for pages, 8 clients in process'),
  largeRow('update-large', 'UPDATE of any row of 1 GB, 256 MiB for pages, 8 clients'),
  encryptedRow('insert-64-encrypted', 'INSERT, 64 clients in process, encrypted files', {
    work: 'insert',
    clients: 64,
  }),
  encryptedRow(
    'select-large-encrypted',
    'SELECT of any row of 1 GB, 256 MiB for pages, 8 clients in process, encrypted files',
    { work: 'select-large', clients: 8, consistency: 'local' },
  ),
  ...DISTANCES_MS.flatMap(distanceRows),
  ...STANDARD_ROWS,
];
