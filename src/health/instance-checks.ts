import {
  type Clock,
  type Logger,
  messageOf,
  notReady,
  type Readiness,
  whyNotReady,
} from '../common/base/index.ts';
import { SharedRequest } from '../common/metrics/index.ts';

/** A reason often contains a figure that changes, so a new one is logged at most this often, in ms. */
const LOG_MS = 10_000;
const WITHHELD = 'not ready; see the log, or send a token for the reason';

/** What the health checks need to know of a node, or of an application's database. */
export interface CheckedInstance {
  /** Answers promptly, even if the node is busy. */
  readiness(): Promise<Readiness>;
  /** Returns why an instance that serves, but is unhealthy, fails `/available`; '' = it passes. */
  whyUnavailable(readiness: Readiness): Promise<string>;
  readonly logger: Logger;
}

/** Each returns why the check fails; '' = it passes. */
const CHECKS = {
  /** The process answers. */
  healthz: async () => '',
  /** The instance may replace an older one. For rolling deployments. */
  readyz: async (instance) => whyNotReady(await instance.readiness()),
  /** The instance answers requests. For load balancers. */
  serving: async (instance) => (await instance.readiness()).reason,
  /** For Kubernetes, which has one probe for both. */
  async available(instance) {
    const readiness = await instance.readiness();
    if (readiness.state !== 'serving') return readiness.reason;
    return readiness.unhealthy === undefined ? '' : await instance.whyUnavailable(readiness);
  },
} satisfies Record<string, (instance: CheckedInstance) => Promise<string>>;

export type CheckName = keyof typeof CHECKS;

export function isCheckName(name: string): name is CheckName {
  return Object.hasOwn(CHECKS, name);
}

export interface CheckAnswer {
  readonly status: number;
  readonly text: string;
}

/**
 * Answers the health checks of an instance, on the node's HTTP port and on the application's. A reason can name a tenant
 * and quote a row. So it goes to the log, unless the caller may see it.
 */
export class InstanceChecks {
  readonly #instance: CheckedInstance;
  readonly #clock: Pick<Clock, 'now'>;
  /** What was last logged about each check that has not passed since. */
  readonly #logged = new Map<CheckName, { readonly reason: string; readonly at: number }>();

  constructor(instance: CheckedInstance, clock: Pick<Clock, 'now'>) {
    this.#instance = instance;
    this.#clock = clock;
  }

  /** `maySeeReason` is called only if the check fails. */
  async answer(name: CheckName, maySeeReason: () => Promise<boolean>): Promise<CheckAnswer> {
    const reason = await CHECKS[name](this.#instance).catch(messageOf);
    if (reason === '') {
      if (this.#logged.delete(name))
        this.#instance.logger('info', `the health check /${name} passes again`);
      return { status: 200, text: 'ok\n' };
    }
    if (await maySeeReason()) return { status: 503, text: `${reason}\n` };
    this.#log(name, reason);
    return { status: 503, text: `${WITHHELD}\n` };
  }

  #log(name: CheckName, reason: string): void {
    const last = this.#logged.get(name);
    const at = this.#clock.now();
    if (last !== undefined && (last.reason === reason || at - last.at < LOG_MS)) return;
    this.#logged.set(name, { reason, at });
    this.#instance.logger('warn', `the health check /${name} fails: ${reason}`);
  }
}

/** Returns a function that asks a node for its readiness, and calls it not ready if that takes over `timeoutMs`. */
export function promptReadiness(
  clock: Clock,
  timeoutMs: number,
  ask: () => Promise<Readiness>,
): () => Promise<Readiness> {
  const request = new SharedRequest(clock, timeoutMs, ask);
  return async () => {
    const { value, isCurrent } = await request.latest();
    if (value !== undefined && isCurrent) return value;
    return notReady('the node is too busy to answer, or has stopped');
  };
}
