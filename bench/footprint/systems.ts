import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import { orderEntryTables } from '../load/order-entry.ts';
import { systemUse } from '../load/process-io.ts';
import type { WorkerProcess } from '../load/worker-process.ts';
import { withClient } from '../load/works.ts';
import { NODES } from '../servers/cluster.ts';
import type { PostgresCluster } from '../servers/postgres-cluster.ts';
import type { QuorateCluster } from '../servers/quorate-cluster.ts';
import type { MeasuredSystem, Stored } from './measure.ts';

const WEEK_MS = 7 * 86_400_000;
const WAIT_MS = 120_000;
const POLL_MS = 500;
const WAL_SEGMENT_BYTES = 16 * 1024 * 1024;

async function until(what: string, isReached: () => Promise<boolean>): Promise<void> {
  const end = performance.now() + WAIT_MS;
  while (!(await isReached())) {
    if (performance.now() > end) throw new Error(`timed out waiting for ${what}`);
    await sleep(POLL_MS);
  }
}

async function fill(instance: WorkerProcess, customers: number): Promise<void> {
  for (const sql of orderEntryTables(customers)) await instance.ask({ order: 'run', sql: [sql] });
}

/** Fills a running cluster, and lets it archive its log in the empty directory `archive`. */
export async function quorateSystem(
  cluster: QuorateCluster,
  customers: number,
  archive: string,
): Promise<MeasuredSystem> {
  await fill(await cluster.leader(), customers);
  await cluster.restartWith({ backup: { everyMs: WEEK_MS, to: archive } });
  const { addresses, pids } = cluster;
  const statuses = () =>
    withClient(addresses, (client) =>
      Promise.all(addresses.map((each) => client.cluster.status(each))),
    );
  const untilArchived = async (): Promise<void> => {
    const now = Date.now();
    await until('the archived log', async () =>
      (await statuses()).some(({ backup }) => (backup?.loggedTo ?? 0) > now),
    );
  };
  const snapshots = new Set<string>();
  const settle = async (): Promise<Stored> => {
    await untilArchived();
    await until('the end of snapshots and checkpoints', async () => {
      const before = systemUse(pids)?.writtenBytes;
      await sleep(POLL_MS);
      return systemUse(pids)?.writtenBytes === before;
    });
    const archiveBytes = readdirSync(archive, { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.gz'))
      .reduce((sum, name) => sum + statSync(join(archive, name)).size, 0);
    for (const [i, { snapshotIndex }] of (await statuses()).entries())
      snapshots.add(`${i} ${snapshotIndex}`);
    return { archiveBytes, snapshots: snapshots.size };
  };
  await untilArchived();
  return { instances: addresses.map((_, i) => cluster.at(i)), addresses, pids: () => pids, settle };
}

/** Fills a running cluster. Its archive is its WAL after gzip, and each measurement ends with a checkpoint. */
export async function postgresSystem(
  cluster: PostgresCluster,
  customers: number,
): Promise<MeasuredSystem> {
  await fill(cluster.client, customers);
  await cluster.query(0, 'vacuum analyze');
  // A timed checkpoint must not remove WAL that has not been counted yet.
  await cluster.query(0, "alter system set checkpoint_timeout = '1d'");
  await cluster.query(0, 'select pg_reload_conf()');
  const position = async (node: number, kind: string): Promise<number> =>
    Number(await cluster.query(node, `select pg_${kind}_lsn() - '0/0'`));
  const stored = { archiveBytes: 0, snapshots: 0 };
  let counted: number | undefined;
  const settle = async (): Promise<Stored> => {
    const end = await position(0, 'current_wal_flush');
    stored.archiveBytes += await packedWalBytes(cluster, counted ?? end, end);
    await cluster.query(0, 'checkpoint');
    const checkpoint = await position(0, 'current_wal_flush');
    for (let node = 1; node < NODES; node++) {
      await until('a standby', async () => (await position(node, 'last_wal_replay')) >= checkpoint);
      await cluster.query(node, 'checkpoint');
    }
    counted = checkpoint;
    stored.snapshots += NODES;
    return { ...stored };
  };
  const addresses = cluster.hosts.nodes.map(({ bind }) => bind);
  return { instances: [cluster.client], addresses, pids: () => cluster.pids(), settle };
}

async function packedWalBytes(cluster: PostgresCluster, from: number, to: number): Promise<number> {
  let bytes = 0;
  for (let at = from; at < to;) {
    const path = await cluster.query(
      0,
      `select current_setting('data_directory') || '/pg_wal/' || pg_walfile_name('0/1'::pg_lsn + ${at})`,
    );
    const part = readFileSync(path)
      .subarray(at % WAL_SEGMENT_BYTES)
      .subarray(0, to - at);
    bytes += gzipSync(part).length;
    at += part.length;
  }
  return bytes;
}
