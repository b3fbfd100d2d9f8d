import type { Timer } from '../../common/base/index.ts';
import type { NodeMeasurements } from '../../common/metrics/index.ts';
import type { PastMeasurements } from '../../dashboard/public.ts';
import type { NodeAccess } from '../context.ts';

/** Pause between two measurements. The `KEPT` measurements cover a quarter of an hour. */
const EVERY_MS = 6_000;
const KEPT = 150;

/** Remembers the node's measurements, so that somebody who opens the page after a problem sees how it began. */
export class Past {
  readonly #node: NodeAccess;
  /** Measurements in order, the newest last. */
  readonly list: PastMeasurements[] = [];
  #timer: Timer | undefined;

  constructor(node: NodeAccess) {
    this.#node = node;
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  start(): void {
    this.#timer = this.#node.clock.after(EVERY_MS, () => void this.#measure());
  }

  async #measure(): Promise<void> {
    const measured = await this.#node.measurements().catch(() => undefined);
    if (this.#timer === undefined) return;
    if (measured !== undefined) this.#keep(measured);
    this.start();
  }

  #keep({ at, startedAt, requests, memory, log, raft }: NodeMeasurements): void {
    if (this.list.length >= KEPT) this.list.shift();
    const { commits, reads } = requests;
    const { residentBytes } = memory;
    const disk = { logBytes: log?.bytes, freeBytes: log?.freeBytes };
    const leads = raft?.role === 'leader';
    this.list.push({ at, startedAt, commits, reads, residentBytes, ...disk, leads });
  }
}
