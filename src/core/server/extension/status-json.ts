import type { NodeStatus } from '../../node/index.ts';

/** Returns the status as JSON. Integers above 2^53 become decimal strings. */
export function statusJson(status: NodeStatus): string {
  // A client of 0.8.0 asks no node to scrub that lacks `canScrub`. Delete it in 0.10.0.
  return JSON.stringify({ ...status, canScrub: true }, (_key, value: unknown) => {
    if (typeof value !== 'bigint') return value;
    const number = Number(value);
    return Number.isSafeInteger(number) ? number : value.toString();
  });
}
