import type { LogIndex, NodeId } from '../../../src/common/base/index.ts';
import { Violation } from './violation.ts';

/** Returns the index that a node's application would take for a read under its lease now; undefined = no lease. */
export type LeasedIndex = () => LogIndex | undefined;

/** The read leases of all running nodes, also of those that are paused. */
export class ReadLeases {
  readonly #nodes = new Map<NodeId, LeasedIndex>();
  /** How often a lease was found to be valid, and so was checked. */
  checked = 0;

  started(id: NodeId, leasedIndex: LeasedIndex): void {
    this.#nodes.set(id, leasedIndex);
  }

  stopped(id: NodeId): void {
    this.#nodes.delete(id);
  }

  /** LEASE: nothing is committed that a read under a valid lease could miss, whether or not anybody reads just now. */
  check(committed: LogIndex): void {
    for (const [id, leasedIndex] of this.#nodes) {
      const index = leasedIndex();
      if (index === undefined) continue;
      this.checked++;
      if (index >= committed) continue;
      throw new Violation('LEASE', `${id} has a lease at ${index}, but ${committed} is committed`);
    }
  }
}
