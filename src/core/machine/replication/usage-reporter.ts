import { isInternalDatabase } from '../../../common/base/index.ts';
import { PageUsage } from '../../pages/index.ts';
import type { MachineState } from '../writer/machine-state.ts';

/** The counts are reported when they have moved by this many pages, so that a small write costs no message. */
const STEP_PAGES = 64;

/** Tells the consensus thread how large the data is, and how much of it has changed. */
export class UsageReporter {
  #reported = new PageUsage();
  #databases = 0;

  report({ arena, port, databases }: MachineState): void {
    const { usage } = arena;
    const moved =
      Math.abs(usage.dataPages - this.#reported.dataPages) +
      Math.abs(usage.freePages - this.#reported.freePages) +
      (usage.changedPages - this.#reported.changedPages);
    if (moved < STEP_PAGES && databases.size === this.#databases) return;
    this.#reported = { ...usage };
    this.#databases = databases.size;
    const { dirtyPagesMax } = arena;
    const fewestFreePages = fewestFreePagesOf(databases, usage.freePages);
    port.post({ kind: 'usage', usage: { ...usage, dirtyPagesMax, fewestFreePages } });
  }
}

/** Internal databases do not count, since they may use the reserve. `total` is the sum over all databases. */
function fewestFreePagesOf(databases: MachineState['databases'], total: number): number {
  let fewest = total;
  for (const [name, { store }] of databases) {
    if (fewest === 0) break;
    if (store.head.pages > 1 && !isInternalDatabase(name))
      fewest = Math.min(fewest, store.usage.freePages);
  }
  return fewest;
}
