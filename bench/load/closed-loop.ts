import { createHistogram, performance, type RecordableHistogram } from 'node:perf_hooks';
import type { Figures } from './figures.ts';

/** Duration of a load, and number of its clients. */
export interface LoadShape {
  readonly clients: number;
  readonly firstClient?: number;
  readonly seconds: number;
}

const US = 1_000;

/**
 * Each client begins its next operation when the last one has ended, until the time is over. All operations count, with
 * the time until the last one ended, so that the resources used by servers belong to these operations. The first error
 * of a client ends the whole load, since a failing load measures something else.
 */
export async function closedLoop(
  { clients, firstClient = 0, seconds }: LoadShape,
  operation: (client: number) => Promise<void>,
): Promise<Figures> {
  const histogram = createHistogram({ lowest: 1, highest: 600_000_000_000, figures: 3 });
  const begin = performance.now();
  const end = begin + seconds * 1_000;
  let operations = 0;
  let last = begin;
  const client = async (index: number): Promise<void> => {
    for (let started = begin; started < end;) {
      await operation(index);
      last = performance.now();
      histogram.record(Math.max(1, Math.round((last - started) * 1e6)));
      operations++;
      started = last;
    }
  };
  await Promise.all(Array.from({ length: clients }, (_, index) => client(firstClient + index)));
  return { operations, seconds: (last - begin) / 1_000, ...spread(histogram) };
}

/** After an operation that is shorter than this, in ms, further ones run without a clock for the same time. */
const UNTIMED_MS = 0.02;

/**
 * Runs synchronous operations one after another, without promises between them. Of short operations only some are
 * timed, since timing takes as long as a quarter of a local read.
 */
export function tightLoop({ seconds }: Omit<LoadShape, 'clients'>, operation: () => void): Figures {
  const histogram = createHistogram({ lowest: 1, highest: 600_000_000_000, figures: 3 });
  const begin = performance.now();
  const end = begin + seconds * 1_000;
  let operations = 0;
  let started = begin;
  while (started < end) {
    operation();
    const now = performance.now();
    const took = now - started;
    histogram.record(Math.max(1, Math.round(took * 1e6)));
    const untimed = Math.floor(UNTIMED_MS / Math.max(took, 0.0002));
    for (let i = 0; i < untimed; i++) operation();
    operations += 1 + untimed;
    started = untimed === 0 ? now : performance.now();
  }
  return { operations, seconds: (started - begin) / 1_000, ...spread(histogram) };
}

/**
 * Starts operations at fixed times, whatever happened to earlier ones. A latency counts from the planned start, so that
 * waiting behind a slow operation is included.
 */
export async function openLoop(
  { seconds }: Omit<LoadShape, 'clients'>,
  perSecond: number,
  operation: () => Promise<void>,
): Promise<Figures> {
  const histogram = createHistogram({ lowest: 1, highest: 600_000_000_000, figures: 3 });
  const begin = performance.now();
  const end = begin + seconds * 1_000;
  const pending = new Set<Promise<void>>();
  let operations = 0;
  let next = 0;
  for (;;) {
    const due = begin + (next * 1_000) / perSecond;
    if (due >= end) break;
    if (performance.now() < due) {
      await new Promise((resolve) => setTimeout(resolve, 1));
      continue;
    }
    next++;
    const one = operation().then(() => {
      pending.delete(one);
      histogram.record(Math.max(1, Math.round((performance.now() - due) * 1e6)));
      operations++;
    });
    // The error is reported at the end, and does not end the process before.
    one.catch(() => undefined);
    pending.add(one);
  }
  await Promise.all(pending);
  return { operations, seconds, ...spread(histogram) };
}

function spread(histogram: RecordableHistogram): Omit<Figures, 'operations' | 'seconds'> {
  const at = (share: number): number => histogram.percentile(share) / US;
  const max = histogram.max / US;
  const distribution = [...histogram.percentiles].map(
    ([percent, ns]) => [ns / US, percent / 100] as const,
  );
  return {
    p50: at(50),
    p90: at(90),
    p99: at(99),
    p999: at(99.9),
    max,
    busy: 0,
    failures: 0,
    distribution,
  };
}
