import { setImmediate } from 'node:timers/promises';
import { sleep, systemClock } from '../../common/platform/index.ts';
import { COPIED_PAGES, IS_CANCELLED, TOTAL_PAGES } from '../protocol.ts';

/** How a driver divides a backup into steps. */
export interface Steps {
  /** The number of pages in the first step. */
  readonly first: number;
  /** Called after each step but the last. Returns the number of pages in the next one, or throws to end the backup. */
  after(progress: { totalPages: number; remainingPages: number }): number;
}

const POLL_MS = 10;

/**
 * Runs a copy, and ends each step when its pages have arrived. Returns the number of pages. The copy itself does not
 * wait for the steps, since a node would have to keep its version of the database for as long as the program pauses.
 * Nor does it wait for `admit`, which cancels it by throwing, since the program may close its connection meanwhile.
 */
export async function copyInSteps(
  copy: (progress: Int32Array) => Promise<number>,
  admit: () => Promise<void>,
  steps: Steps,
): Promise<number> {
  const progress = new Int32Array(new SharedArrayBuffer(12));
  const copying = copy(progress);
  let isOver = false;
  const over = Promise.allSettled([copying]).then(() => {
    isOver = true;
  });
  try {
    await admit();
    for (let pages = steps.first; ;) {
      while (!isOver && Atomics.load(progress, COPIED_PAGES) <= pages)
        await sleep(systemClock, POLL_MS);
      const totalPages = isOver ? await copying : Atomics.load(progress, TOTAL_PAGES);
      if (pages >= totalPages) return await copying;
      pages += steps.after({ totalPages, remainingPages: totalPages - pages });
      await setImmediate();
    }
  } finally {
    Atomics.store(progress, IS_CANCELLED, 1);
    await over;
  }
}
