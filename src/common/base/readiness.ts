/** Whether an instance of an application is ready to replace an older instance. */
export interface Readiness {
  /**
   * 'serving': this instance answers requests. 'waiting': it can serve once the older instances have stopped.
   * 'not-ready': the older instances must keep running.
   */
  readonly state: 'serving' | 'waiting' | 'not-ready';
  /** Why the instance is not serving, and what to do; '' while it is serving. */
  readonly reason: string;
}

export const SERVING: Readiness = { state: 'serving', reason: '' };

export function notReady(reason: string): Readiness {
  return { state: 'not-ready', reason };
}

/** Combines the readiness of an instance's parts: the least ready part decides. */
export function overallReadiness(parts: readonly Readiness[]): Readiness {
  const first = (state: Readiness['state']) => parts.find((part) => part.state === state);
  return first('not-ready') ?? first('waiting') ?? SERVING;
}
