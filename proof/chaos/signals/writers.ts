import type { Database } from '../../../src/client/index.ts';
import { pause } from '../waiting.ts';

/** The rows are overwritten in turn, so the database stays at 6 MB. */
export const ROWS = 400;
export const WRITE_ROW = 'REPLACE INTO item VALUES (?, randomblob(15000))';
const CALL_MS = 5_000;
const RETRY_MS = 100;

export const LOADS = {
  idle: { writers: 0, pauseMs: 0 },
  /** More than a narrow link carries. */
  busy: { writers: 2, pauseMs: 40 },
  full: { writers: 64, pauseMs: 0 },
} as const;

export type Load = keyof typeof LOADS;

/** Runs `work` while clients write. Resolves to the number of acknowledged writes. */
export async function underLoad(
  database: Database,
  load: Load,
  work: () => Promise<void>,
): Promise<number> {
  const { writers, pauseMs } = LOADS[load];
  let isOver = false;
  let sent = 0;
  let acknowledged = 0;
  const write = async (): Promise<void> => {
    while (!isOver) {
      try {
        await database.execute(WRITE_ROW, [sent++ % ROWS], { timeoutMs: CALL_MS });
        acknowledged++;
        await pause(pauseMs);
      } catch {
        await pause(RETRY_MS);
      }
    }
  };
  const writing = Array.from({ length: writers }, write);
  try {
    await work();
  } finally {
    isOver = true;
    await Promise.all(writing);
  }
  return acknowledged;
}
