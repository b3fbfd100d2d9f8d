import { performance } from 'node:perf_hooks';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/** A thread rests if it has worked for less than a tenth of three seconds. */
const REST_MS = 3_000;
const RESTING_PART = 0.1;
/** A resting thread keeps no more garbage than this. Less is not worth a collection of some hundredths of a second. */
const RESTING_BYTES = 24 * 1024 * 1024;
/** Shortest time between two looks at the memory of a thread that works. */
const LOOK_MS = 4;
const ATTEMPTS = 10;

/**
 * V8's full garbage collection, which programs can call only with an option. All threads share that option, so another
 * one may switch it off too early. If that happens each time, nothing is collected.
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

/** This thread, as V8 and Node describe it. `external_memory` is that of its buffers. */
const THIS_THREAD = {
  collect: collectGarbage,
  memory: (): { external_memory: number; total_heap_size: number } => getHeapStatistics(),
  workedMs: (): number => performance.eventLoopUtilization().active,
  now: (): number => performance.now(),
};

/**
 * Limits the garbage of a thread. V8 by itself frees buffers when 64 MiB more are taken, and never while the thread
 * rests. Call the returned function with each message.
 */
export function limitGarbage(workingBytes: number, thread = THIS_THREAD): () => void {
  const whileWorking = collector(workingBytes, thread);
  const atRest = collector(RESTING_BYTES, thread);
  let workedMs = thread.workedMs();
  setInterval(() => {
    if (thread.workedMs() - workedMs < RESTING_PART * REST_MS) atRest();
    workedMs = thread.workedMs();
  }, REST_MS).unref();
  let lookedAt = 0;
  return () => {
    const now = thread.now();
    if (now - lookedAt < LOOK_MS) return;
    lookedAt = now;
    whileWorking();
  };
}

/**
 * Returns a function that collects garbage if heap and buffers have grown by `limitBytes` since the last collection. A
 * large heap takes long to collect, so it raises the limit.
 */
function collector(limitBytes: number, { collect, memory }: typeof THIS_THREAD): () => void {
  /** Bytes that the last collection has left, or fewer. */
  let keptBytes = Number.POSITIVE_INFINITY;
  const look = (): void => {
    const { external_memory: bufferBytes, total_heap_size: heapBytes } = memory();
    const bytes = bufferBytes + heapBytes;
    keptBytes = Math.min(keptBytes, bytes);
    if (bytes < keptBytes + Math.max(limitBytes, heapBytes / 4)) return;
    collect();
    keptBytes = Number.POSITIVE_INFINITY;
    look();
  };
  look();
  return look;
}
