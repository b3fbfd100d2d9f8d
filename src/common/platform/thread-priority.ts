import { readlinkSync } from 'node:fs';
import { getPriority, setPriority } from 'node:os';
import process from 'node:process';

/**
 * Nice levels by which the priority is lowered. With 5, a thread gets a quarter of a processor that another one wants.
 * With more, queries on a busy computer would miss their deadlines.
 */
const LOWER = 5;
const LOWEST = 19;

/** Lowers the priority of this thread for good: raising it needs privileges. Does nothing outside of Linux. */
export function lowerThreadPriority(): void {
  if (process.platform !== 'linux') return;
  try {
    // The link is PID/task/THREAD. If /proc belongs to another container, its numbers belong to other processes.
    const [pid, , thread] = readlinkSync('/proc/thread-self').split('/').map(Number);
    if (pid !== process.pid || thread === undefined || thread === pid) return;
    setPriority(thread, Math.min(LOWEST, getPriority(thread) + LOWER));
  } catch {
    // The priority only makes the node faster.
  }
}
