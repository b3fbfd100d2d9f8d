import { type Figures, median, rateOf } from '../load/figures.ts';
import { appendedBytes, logExtent } from '../load/log-bytes.ts';
import { deviceUse, type SystemUse, systemUse } from '../load/process-io.ts';

/** A participant in a row of the table. */
export interface Contestant {
  readonly name: string;
  /** Processes whose resources count: the servers, not the client. */
  readonly pids: readonly number[];
  /** Data directories with a replicated log, whose growth is measured. */
  readonly directories: readonly string[];
  /** Creates load for this many seconds. The figures include all requests to the servers. */
  run(seconds: number): Promise<Figures>;
  /** Reads the state of the tables. The returned function throws unless this many operations explain their change. */
  readonly audit?: (() => Promise<(operations: number) => Promise<void>>) | undefined;
}

export interface Plan {
  readonly rounds: number;
  /** Duration of a run, which follows a warm-up of half that time. */
  readonly seconds: number;
  /** A directory on the disk whose writes are counted. */
  readonly disk: string;
}

/** Resources used by all servers during a run. NaN = cannot be counted. */
export interface Use {
  readonly cpuSeconds: number;
  /** As the kernel counts it for the processes; see SystemUse. */
  readonly writtenBytes: number;
  /** Bytes appended to logs, without allocated space. */
  readonly logBytes: number;
  /** Writes and flushes that the disk completed meanwhile. */
  readonly deviceWrites: number;
  readonly deviceBytes: number;
}

/** A run with the resources that it used. */
export interface Run {
  readonly figures: Figures;
  readonly use: Use;
}

/** Runs of one contestant in one row. */
export interface Result {
  readonly name: string;
  readonly runs: readonly Run[];
}

/**
 * Runs all contestants in turn, round after round, so that disturbances on the machine affect all of them. Every second
 * round is in reverse order, since a run is affected by the one before it. A contestant that fails once is removed
 * without a result. The warm-up is a separate run, so that its resources are not divided among the operations that count.
 */
export async function contest(
  contestants: readonly Contestant[],
  { rounds, seconds, disk }: Plan,
  told: (name: string, run: Run) => void,
  failed: (name: string, reason: string) => void,
): Promise<Result[]> {
  const runs = new Map<string, Run[]>(contestants.map(({ name }) => [name, []]));
  for (let round = 0; round < rounds; round++) {
    for (const contestant of round % 2 === 0 ? contestants : contestants.toReversed()) {
      const { name } = contestant;
      const own = runs.get(name);
      if (own === undefined) continue;
      try {
        const check = await contestant.audit?.();
        const warmUp = await contestant.run(seconds / 2);
        const used = meter(contestant, disk);
        const figures = await contestant.run(seconds);
        const run = { figures, use: used() };
        await check?.(warmUp.operations + figures.operations);
        own.push(run);
        told(name, run);
      } catch (error) {
        runs.delete(name);
        failed(name, error instanceof Error ? error.message : String(error));
      }
    }
  }
  return [...runs].map(([name, of]) => ({ name, runs: of }));
}

/** Starts to count. The returned function gives the resources used since then. */
function meter({ pids, directories }: Contestant, disk: string): () => Use {
  const logs = directories.map((directory) => ({ directory, extent: logExtent(directory) }));
  const device = deviceUse(disk);
  const before = systemUse(pids);
  return () => {
    const after = systemUse(pids);
    const deviceNow = deviceUse(disk);
    const logBytes = logs
      .map(({ directory, extent }) => appendedBytes(extent, logExtent(directory)))
      .reduce<number>((sum, bytes) => sum + (bytes ?? Number.NaN), 0);
    const difference = (field: keyof SystemUse): number =>
      before && after ? after[field] - before[field] : Number.NaN;
    return {
      cpuSeconds: difference('cpuSeconds'),
      writtenBytes: difference('writtenBytes'),
      logBytes: directories.length === 0 ? Number.NaN : logBytes,
      deviceWrites: (deviceNow?.writes ?? Number.NaN) - (device?.writes ?? Number.NaN),
      deviceBytes: (deviceNow?.bytes ?? Number.NaN) - (device?.bytes ?? Number.NaN),
    };
  };
}

/** Returns the median of one figure over the runs. */
export function medianOf({ runs }: Result, figure: (run: Run) => number): number {
  return median(runs.map(figure));
}

export function medianRate(result: Result): number {
  return medianOf(result, ({ figures }) => rateOf(figures));
}
