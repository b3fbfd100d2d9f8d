// Prints what a transaction costs on three hosts: npm run bench -- footprint [--release COMMIT] [--orders 20000]
// [--customers 30000] [--dir DIR]. See "Bytes for each transaction" in bench/DESIGN.md.
import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { cpus, loadavg } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { type Build, buildOf, OWN_BUILD } from '../servers/build.ts';
import { POSTGRES, PostgresCluster } from '../servers/postgres-cluster.ts';
import { QuorateCluster } from '../servers/quorate-cluster.ts';
import { type MeasuredSystem, measure, runInTurns } from './measure.ts';
import { postgresSystem, quorateSystem } from './systems.ts';

const COLUMNS = [
  'system',
  'transaction',
  'count',
  'per second',
  'network KB',
  'disk KB',
  'archive KB',
  'CPU ms',
  'snapshots',
];

const { values } = parseArgs({
  options: {
    release: { type: 'string' },
    orders: { type: 'string', default: '20000' },
    customers: { type: 'string', default: '30000' },
    dir: { type: 'string', default: '/var/tmp' },
  },
});
const [orders, customers] = [values.orders, values.customers].map(Number);
if (![orders, customers].every((count) => Number.isInteger(count) && count >= 100))
  throw new Error('--orders and --customers must be whole numbers of at least 100');

const directory = mkdtempSync(join(values.dir, 'quorate-footprint-'));
// PostgreSQL may run as another user.
chmodSync(directory, 0o755);
// Archives are kept in memory, so that they do not count as writes to the hosts' disks.
const archives = mkdtempSync('/dev/shm/quorate-footprint-');
process.on('SIGINT', () => process.exit(130));
process.on('exit', () => {
  for (const path of [directory, archives])
    rmSync(path, { recursive: true, force: true, maxRetries: 5 });
});

function printRow(cells: readonly (string | number)[]): void {
  console.log(`| ${cells.join(' | ')} |`);
}

async function report(name: string, system: MeasuredSystem, orderCount: number): Promise<void> {
  const warmUp = Math.ceil(orders / 20);
  const counts = [
    ['small UPDATE', Math.ceil(orders / 4)],
    ['order entry', orderCount],
  ] as const;
  for (const [work, count] of counts) {
    await runInTurns(system, { work, customers, first: 1, count: warmUp });
    const found = await measure(system, { work, customers, first: 1 + warmUp, count }, directory);
    const kilobytes = [found.networkBytes, found.diskBytes, found.archiveBytes].map(
      (bytes) => bytes / 1_000,
    );
    const figures = [found.perSecond, ...kilobytes, found.cpuMs];
    printRow([
      name,
      work,
      count,
      ...figures.map((each) => Number(each.toPrecision(3))),
      found.snapshots,
    ]);
  }
}

async function reportQuorate(build: Build, orderCount: number): Promise<void> {
  const data = join(mkdtempSync(join(directory, 'quorate-')), 'node');
  const cluster = await QuorateCluster.start(data, { snapshotEntries: orders }, build);
  try {
    const archive = mkdtempSync(join(archives, 'backups-'));
    await report(build.name, await quorateSystem(cluster, customers, archive), orderCount);
  } finally {
    await cluster.stop();
  }
}

async function reportPostgres(): Promise<void> {
  const cluster = await PostgresCluster.on(join(directory, 'postgres'), {});
  try {
    await cluster.start();
    await report(POSTGRES, await postgresSystem(cluster, customers), orders);
  } finally {
    await cluster.stop();
  }
}

const release = values.release === undefined ? undefined : buildOf(values.release);
console.log(
  `Measured on ${cpus().length} × ${cpus()[0].model}, Node ${process.version}, load ${loadavg()[0].toFixed(1)}, with ${customers} customers.\n`,
);
printRow(COLUMNS);
printRow(COLUMNS.map(() => '---'));
await reportQuorate(OWN_BUILD, orders);
await reportPostgres();
// A release that logs whole pages is slower, and takes several snapshots even in fewer orders.
if (release !== undefined) await reportQuorate(release, Math.ceil(orders / 4));
