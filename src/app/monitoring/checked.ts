import type { Readiness } from '../../common/base/index.ts';
import type { CheckedInstance } from '../../health/index.ts';

/** Time limit of a health check, in ms. It outlasts an ordinary failover. */
export const PROBE_MS = 2_000;

/** What `healthChecks` accepts: a node, or a database of `openDatabase`. The property is not part of their public types. */
export interface Checked {
  readonly checkedInstance: CheckedInstance;
}

export function isChecked(source: unknown): source is Checked {
  return 'checkedInstance' in Object(source);
}

/** `whyUnavailable` of an instance that is no member, and so has no other members to consider. */
export async function whyUnhealthy({ unhealthy = '' }: Readiness): Promise<string> {
  return unhealthy;
}
