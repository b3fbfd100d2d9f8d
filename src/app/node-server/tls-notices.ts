import type { Clock, Logger } from '../../common/base/index.ts';
import { type Refused, systemClock } from '../../common/platform/index.ts';

const MINUTE_MS = 60_000;

/** Logs clients refused for their certificates, at most once a minute, since anybody may connect. */
export function refusalNotice(log: Logger, clock: Pick<Clock, 'now'> = systemClock): Refused {
  let loggedAt = Number.NEGATIVE_INFINITY;
  return (address, reason) => {
    const now = clock.now();
    if (now - loggedAt < MINUTE_MS) return;
    loggedAt = now;
    log('warn', `refused a connection from ${address}: ${reason}`);
  };
}
