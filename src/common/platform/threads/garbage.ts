import { performance } from 'node:perf_hooks';
import process from 'node:process';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/** A thread counts as idle if it was busy for less than 10 % of the last three seconds. */
const IDLE_MS = 3_000;
const IDLE_FRACTION = 0.1;
/** An idle thread collects garbage above this size. Less is not worth the tens of milliseconds that it takes. */
const IDLE_BYTES = 24 * 1024 * 1024;
/**
 * After a minute of idleness, much less is worth it. Light work would otherwise take each thread up to its limit in
 * turn, and the allocator keeps most of what a thread's buffers have ever taken.
 */
const QUIET_CHECKS = 20;
const QUIET_BYTES = 2 * 1024 * 1024;
/**
 * A memory check takes as long as a message between threads. So a busy thread checks only when it can have allocated its
 * limit since the last check, at this rate, and within these bounds.
 */
const BYTES_PER_MS = 2 * 1024 * 1024;
const CHECK_MS_MIN = 4;
const CHECK_MS_MAX = 50;
const ATTEMPTS = 10;

/**
 * Runs V8's full garbage collection, which needs the flag `--expose-gc`. All threads share that flag, so another thread
 * may switch it off too early. If that happens on every attempt, nothing is collected.
 */
export function collectGarbage(): void {
  let { gc } = globalThis;
  for (let i = 0; gc === undefined && i < ATTEMPTS; i++) {
    setFlagsFromString('--expose-gc');
    gc = runInNewContext('globalThis.gc');
    setFlagsFromString('--no-expose-gc');
  }
  gc?.();
}

/** Access to V8's and Node's statistics of this thread. `external_memory` is the memory of the thread's buffers. */
const THIS_THREAD = {
  collect: collectGarbage,
  memory: (): { external_memory: number; total_heap_size: number } => getHeapStatistics(),
  workedMs: (): number => performance.eventLoopUtilization().active,
  now: (): number => performance.now(),
};

/**
 * Forces garbage collections, because V8 frees buffers only after another 64 MiB are allocated, and never while the
 * thread is idle. Call the returned function, which checks the memory, for each message that the thread handles.
 */
export function limitGarbage(workingBytes: number, thread = THIS_THREAD): () => void {
  // Bun has no V8, and walks its whole heap for these statistics: a query would spend all its time on them.
  if (process.versions.bun !== undefined) return () => undefined;
  const whileWorking = collector(workingBytes, thread);
  const whileIdle = collector(IDLE_BYTES, thread);
  const whileQuiet = collector(QUIET_BYTES, thread);
  let workedMs = thread.workedMs();
  let idleChecks = 0;
  setInterval(() => {
    if (thread.workedMs() - workedMs < IDLE_FRACTION * IDLE_MS) {
      if (++idleChecks % QUIET_CHECKS === 0) whileQuiet();
      else whileIdle();
    }
    workedMs = thread.workedMs();
  }, IDLE_MS).unref();
  const checkMs = Math.min(Math.max(workingBytes / BYTES_PER_MS, CHECK_MS_MIN), CHECK_MS_MAX);
  let checkedAt = 0;
  return () => {
    const now = thread.now();
    if (now - checkedAt < checkMs) return;
    checkedAt = now;
    whileWorking();
  };
}

/**
 * Returns a function that collects garbage if heap and buffers have grown by `limitBytes` since the last collection, or
 * by a quarter of the heap if that is more, because a large heap takes long to collect.
 */
function collector(limitBytes: number, { collect, memory }: typeof THIS_THREAD): () => void {
  /** Heap and buffer memory after the last collection, or the lowest value seen since. */
  let keptBytes = Number.POSITIVE_INFINITY;
  const check = (): void => {
    const { external_memory: bufferBytes, total_heap_size: heapBytes } = memory();
    const bytes = bufferBytes + heapBytes;
    keptBytes = Math.min(keptBytes, bytes);
    if (bytes < keptBytes + Math.max(limitBytes, heapBytes / 4)) return;
    collect();
    keptBytes = Number.POSITIVE_INFINITY;
    check();
  };
  check();
  return check;
}
