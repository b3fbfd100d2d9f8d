import { readFileSync } from 'node:fs';
import { tooLittleAddressSpace } from '../../base/index.ts';

/** What each of our threads reserves for compiled code. By default it would take four times as much. */
export const CODE_RANGE_MB = 128;
/** That, and a thread's stack and heaps. */
const THREAD_BYTES = 2 * CODE_RANGE_MB * 1024 * 1024;

/** Returns how much more virtual memory `ulimit -v` allows this process. Only Linux tells; elsewhere it is Infinity. */
export function addressSpaceLeft(): number {
  const limit = numberIn('/proc/self/limits', /^Max address space +(\d+)/m);
  if (limit === undefined) return Number.POSITIVE_INFINITY;
  return limit - 1024 * (numberIn('/proc/self/status', /^VmSize:\s+(\d+)/m) ?? 0);
}

/** Throws SQLITE_NOMEM unless another thread fits. V8 would end the whole process instead. */
export function requireSpaceForThread(): void {
  if (addressSpaceLeft() < THREAD_BYTES) throw tooLittleAddressSpace('a thread');
}

function numberIn(path: string, pattern: RegExp): number | undefined {
  try {
    const found = pattern.exec(readFileSync(path, 'utf8'));
    return found === null ? undefined : Number(found[1]);
  } catch {
    return undefined;
  }
}
