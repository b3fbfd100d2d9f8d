import { PageUsage } from '../../pages/index.ts';
import type { MachineState } from '../writer/machine-state.ts';

/** The counts are reported when they have moved by this many pages, so that a small write costs no message. */
const STEP_PAGES = 64;

/** Tells the consensus thread how large the data is, and how much of it has changed. */
export class UsageReporter {
  #reported = new PageUsage();

  report({ arena, port }: MachineState): void {
    const { usage } = arena;
    const moved =
      Math.abs(usage.dataPages - this.#reported.dataPages) +
      Math.abs(usage.freePages - this.#reported.freePages) +
      (usage.changedPages - this.#reported.changedPages);
    if (moved < STEP_PAGES) return;
    this.#reported = { ...usage };
    port.post({ kind: 'usage', usage: { ...usage, dirtyPagesMax: arena.dirtyPagesMax } });
  }
}
