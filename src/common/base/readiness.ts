/** Whether an instance of an application is ready to replace an older instance. */
export interface Readiness {
  /**
   * 'serving': this instance answers requests. 'waiting': it can serve once the older instances have stopped.
   * 'not-ready': the older instances must keep running.
   */
  readonly state: 'serving' | 'waiting' | 'not-ready';
  /** Why the instance is not serving, and what to do; '' while it is serving. */
  readonly reason: string;
  /**
   * Set if the node can answer queries although it is not healthy, as when its disk is full or has stalled. No other
   * node should be stopped meanwhile, so `/readyz` fails with this reason.
   */
  readonly unhealthy?: string | undefined;
}

export const SERVING: Readiness = { state: 'serving', reason: '' };

export function notReady(reason: string): Readiness {
  return { state: 'not-ready', reason };
}

/** Combines the readiness of an instance's parts: the least ready part decides. */
export function overallReadiness(parts: readonly Readiness[]): Readiness {
  const first = (state: Readiness['state']) => parts.find((part) => part.state === state);
  const least = first('not-ready') ?? first('waiting') ?? SERVING;
  const [unhealthy] = parts.flatMap((part) => part.unhealthy ?? []);
  return unhealthy === undefined ? least : { ...least, unhealthy };
}

/** Returns why a rolling deployment must not go on to the next instance; '' = it may. */
export function whyNotReady({ state, reason, unhealthy = '' }: Readiness): string {
  return state === 'not-ready' ? reason : unhealthy;
}
