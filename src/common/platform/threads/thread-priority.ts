import { readlinkSync } from 'node:fs';
import { getPriority, setPriority } from 'node:os';
import process from 'node:process';

/**
 * Nice levels by which the priority is lowered. With 5, a thread gets a quarter of a contended CPU. With more,
 * queries on a busy host would miss their deadlines.
 */
const LOWER = 5;
const LOWEST = 19;

/** Lowers this thread's priority permanently, because raising it again needs privileges. Only works on Linux. */
export function lowerThreadPriority(): void {
  if (process.platform !== 'linux') return;
  try {
    // /proc/thread-self links to PID/task/THREAD. Skip if the PID is not ours, as with another container's /proc.
    const [pid, , thread] = readlinkSync('/proc/thread-self').split('/').map(Number);
    if (pid !== process.pid || thread === undefined || thread === pid) return;
    setPriority(thread, Math.min(LOWEST, getPriority(thread) + LOWER));
  } catch {
    // Ignore failures: the priority is only an optimization.
  }
}
