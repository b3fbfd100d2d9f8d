import { invalidArgument, type QueueJob, type WorkOptions } from '../client/index.ts';
import {
  A_FUNCTION,
  AN_OBJECT,
  checkOption,
  durationMs,
  type OptionRule,
  refuseUnknownOptions,
} from '../common/base/index.ts';

/** A timer cannot wait for much longer. */
const TIMEOUT_MS_MAX = 24 * 86_400_000;

export const NAME: OptionRule = [
  'a string of 1 to 255 characters, without NUL or half a surrogate pair',
  (value) => typeof value === 'string' && /^[^\0\p{Surrogate}]{1,255}$/u.test(value),
];
export const POSITIVE: OptionRule = [
  'an integer, 1 or more',
  (value) => Number.isSafeInteger(value) && Number(value) >= 1,
];
const DURATION: OptionRule = [
  "a number of milliseconds, 0 or more, or a string such as '30s' or '2h'",
  (value) => Number.isSafeInteger(millisecondsIn(value)),
];

function millisecondsIn(value: unknown): number | undefined {
  if (typeof value === 'string') return durationMs(value);
  return typeof value === 'number' && value >= 0 ? Math.ceil(value) : undefined;
}

/** Returns an option of the type `Duration` in whole ms. Throws INVALID_ARGUMENT. */
export function millisecondsOf(name: string, value: unknown): number {
  checkOption(name, value, DURATION);
  return Number(millisecondsIn(value));
}

/** What a worker does, with all defaults filled in. */
export interface WorkSettings<T> extends Pick<WorkOptions<T>, 'onError'> {
  readonly queue: string;
  readonly concurrency: number;
  readonly attempts: number;
  readonly retryDelayMs: number;
  readonly timeoutMs: number;
  readonly handler: Handler<T>;
}

export type Handler<T> = (job: QueueJob<T>) => unknown;

/** Checks the arguments of `work`. Throws INVALID_ARGUMENT. */
export function workSettings<T>(
  queue: string,
  options: WorkOptions<T>,
  handler: Handler<T>,
): WorkSettings<T> {
  if (typeof handler !== 'function') {
    throw invalidArgument(
      'a worker needs a function as its second argument; if you have no options, pass {} as the first',
    );
  }
  checkOption('the options of a worker', options, AN_OBJECT);
  const names = ['concurrency', 'attempts', 'retryDelay', 'timeout', 'onError'];
  refuseUnknownOptions('a worker', options, names);
  const { concurrency = 1, attempts = 10, retryDelay = '5s', timeout = '15m', onError } = options;
  checkOption('concurrency', concurrency, POSITIVE);
  checkOption('attempts', attempts, POSITIVE);
  if (onError !== undefined) checkOption('onError', onError, A_FUNCTION);
  const retryDelayMs = millisecondsOf('retryDelay', retryDelay);
  const timeoutMs = millisecondsOf('timeout', timeout);
  checkOption('timeout', timeout, [
    "between 1 ms and '24d'",
    () => timeoutMs > 0 && timeoutMs <= TIMEOUT_MS_MAX,
  ]);
  return { queue, concurrency, attempts, retryDelayMs, timeoutMs, onError, handler };
}
