import { execFileSync } from 'node:child_process';
import { must } from '../../src/common/base/index.ts';
import type { Transactions } from '../load/order-entry.ts';
import { deviceUse, systemUse } from '../load/process-io.ts';
import type { WorkerProcess } from '../load/worker-process.ts';

/** An instance of the application runs this many transactions before the next one has its turn. */
const TURN = 100;

/** What a system has stored so far. */
export interface Stored {
  readonly archiveBytes: number;
  /** Grows by one for each host that has a new snapshot, or in PostgreSQL a new checkpoint. */
  readonly snapshots: number;
}

/** A running cluster with the order-entry tables. */
export interface MeasuredSystem {
  readonly instances: readonly WorkerProcess[];
  readonly addresses: readonly string[];
  pids(): readonly number[];
  /** Waits for the background work that the transactions so far have caused. */
  settle(): Promise<Stored>;
}

/** Bytes and CPU time are for each transaction, summed over all hosts. */
export interface Footprint extends Stored {
  readonly perSecond: number;
  readonly networkBytes: number;
  readonly diskBytes: number;
  readonly cpuMs: number;
}

export async function runInTurns({ instances }: MeasuredSystem, all: Transactions): Promise<void> {
  for (let done = 0; done < all.count; done += TURN) {
    const part = { ...all, first: all.first + done, count: Math.min(TURN, all.count - done) };
    await instances[(done / TURN) % instances.length].ask({ order: 'transactions', ...part });
  }
}

/** `directory` is on the disk that has the system's data. */
export async function measure(
  system: MeasuredSystem,
  transactions: Transactions,
  directory: string,
): Promise<Footprint> {
  const { count } = transactions;
  const before = await settledUse(system, directory);
  const earlier = payloadByConnection(system.addresses);
  const began = performance.now();
  await runInTurns(system, transactions);
  const seconds = (performance.now() - began) / 1_000;
  let networkBytes = 0;
  for (const [connection, bytes] of payloadByConnection(system.addresses))
    networkBytes += bytes - (earlier.get(connection) ?? 0);
  const after = await settledUse(system, directory);
  return {
    perSecond: count / seconds,
    networkBytes: networkBytes / count,
    diskBytes: (after.diskBytes - before.diskBytes) / count,
    archiveBytes: (after.archiveBytes - before.archiveBytes) / count,
    cpuMs: (after.cpuMs - before.cpuMs) / count,
    snapshots: after.snapshots - before.snapshots,
  };
}

async function settledUse(
  system: MeasuredSystem,
  directory: string,
): Promise<Stored & Pick<Footprint, 'diskBytes' | 'cpuMs'>> {
  const stored = await system.settle();
  execFileSync('sync', ['--file-system', directory]);
  const { bytes } = must(deviceUse(directory), `${directory} is on no disk of /proc/diskstats`);
  const { cpuSeconds } = must(systemUse(system.pids()), 'a server has ended');
  return { ...stored, diskBytes: bytes, cpuMs: cpuSeconds * 1_000 };
}

/** Returns the TCP payload, in both directions, of each open connection to these addresses. */
function payloadByConnection(addresses: readonly string[]): ReadonlyMap<string, number> {
  const filter = addresses.map((address) => `dst ${address}`).join(' or ');
  const options = ['--tcp', '--info', '--numeric', '--oneline', '--no-header'];
  const listing = execFileSync('ss', [...options, filter], { encoding: 'utf8' });
  const payload = new Map<string, number>();
  for (const line of listing.trim().split('\n')) {
    const [, , , local, peer] = line.split(/\s+/);
    const counts = [...line.matchAll(/bytes_(?:acked|received):(\d+)/g)];
    payload.set(
      `${local} ${peer}`,
      counts.reduce((sum, [, bytes]) => sum + Number(bytes), 0),
    );
  }
  return payload;
}
