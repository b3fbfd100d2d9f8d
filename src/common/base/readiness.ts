/** Whether an instance of an application is ready to replace an older instance. */
export interface Readiness {
  /**
   * 'serving': answers requests. 'waiting': needs only older instances to stop. 'not-ready': they must keep running.
   */
  readonly state: 'serving' | 'waiting' | 'not-ready';
  /** Why the instance is not serving, and what to do; '' while it is serving. */
  readonly reason: string;
}

export const SERVING: Readiness = { state: 'serving', reason: '' };

export function notReady(reason: string): Readiness {
  return { state: 'not-ready', reason };
}

/** Returns the readiness of an application instance that needs all of these parts. */
export function overallReadiness(parts: readonly Readiness[]): Readiness {
  const first = (state: Readiness['state']) => parts.find((part) => part.state === state);
  return first('not-ready') ?? first('waiting') ?? SERVING;
}
