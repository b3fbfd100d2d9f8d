import type { HealthEvidence } from '../../../common/base/index.ts';
import { conditionOf, EVIDENCE_LIMIT_MS } from '../../../common/cluster/index.ts';
import type { NodeContext } from '../context.ts';

const BEHIND = 'the node is behind, because its disk has too little free space';

interface StoringNode extends Pick<NodeContext, 'options' | 'consensus' | 'log' | 'emit'> {
  readonly storage: { readonly capacityBytes: number };
  readonly health: { own(): HealthEvidence };
}

/**
 * Decides whether a node reports a full disk, and so does not count as healthy (M31). It does while its log cannot grow,
 * and also while it is behind for lack of space. No write to the log need fail for that: appends are held back before
 * they take the space of the next snapshot, and the leader's snapshot may not fit where a log segment does.
 */
export class FullDisk {
  readonly #node: StoringNode;
  /** Until when the last shortage counts, and the space that the node had then. */
  #shortage = { until: Number.NEGATIVE_INFINITY, capacityBytes: 0 };
  #wasFull = false;

  constructor(node: StoringNode) {
    this.#node = node;
  }

  /** Records that data from the leader was refused or held back. `retryMs` is how long another attempt may take. */
  lackedSpace(retryMs = 0): void {
    const { options, storage } = this.#node;
    const until = options.clock.now() + retryMs + EVIDENCE_LIMIT_MS;
    this.#shortage = {
      until: Math.max(until, this.#shortage.until),
      capacityBytes: storage.capacityBytes,
    };
  }

  isFull(): boolean {
    const { consensus, health } = this.#node;
    if (consensus.isDiskFull) return true;
    return this.#lacksSpace() && conditionOf({ health: health.own() }) === 'behind';
  }

  /** Emits an event if the state has changed. `cause` is the error of a failed write. Call this regularly. */
  report(cause = BEHIND): void {
    const isFull = this.isFull();
    if (isFull === this.#wasFull) return;
    this.#wasFull = isFull;
    this.#node.emit({ kind: 'disk', state: isFull ? 'full' : 'ok', detail: isFull ? cause : '' });
  }

  #lacksSpace(): boolean {
    const { options, storage, log } = this.#node;
    const { until, capacityBytes } = this.#shortage;
    if (options.clock.now() >= until) return false;
    return storage.capacityBytes <= capacityBytes + log.usage().segmentBytes;
  }
}
