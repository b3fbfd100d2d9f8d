import type { StatusReport } from '../client/index.ts';

/** Returns one warning for each reason why `lease` reads get no lease. Such reads are slower, but still correct. */
export function leaseWarnings(states: readonly StatusReport[]): string[] {
  const reasons = new Set(states.flatMap(({ noLeaseReason }) => noLeaseReason ?? []));
  return [...reasons].map((reason) => {
    const affected = states.filter(({ noLeaseReason }) => noLeaseReason === reason);
    const addresses = affected.map(({ address }) => address).sort();
    return `lease reads on ${addresses.join(', ')} get no lease, and are as slow as linearizable reads, because ${reason}`;
  });
}
