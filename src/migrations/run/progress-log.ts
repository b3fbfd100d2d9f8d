import type { SchemaEvent } from '../../client/index.ts';
import type { Clock, Logger } from '../../common/base/index.ts';
import { MIGRATION_LOG_MS, migrationLogLine } from '../../common/metrics/index.ts';
import { batchPhase } from '../../common/migration-rules/index.ts';

/** Returns a listener that logs the progress of a migration that runs in batches, unless that ends within seconds. */
export function progressLog(
  log: Logger,
  clock: Pick<Clock, 'now'>,
  database: string,
): (event: SchemaEvent) => void {
  let last = { name: '', at: 0, lines: 0 };
  let current = { phase: '', since: 0 };
  return (event) => {
    if (event.kind !== 'batch') return;
    const { name } = event;
    const now = clock.now();
    // An online migration always names its stage.
    const doing = batchPhase(event, false);
    if (last.name !== name || current.phase !== doing.phase)
      current = { phase: doing.phase, since: now };
    if (last.name !== name) last = { name, at: now, lines: 0 };
    if (now < last.at + MIGRATION_LOG_MS) return;
    last = { name, at: now, lines: last.lines + 1 };
    const running = { name, ...doing, ageMs: now - current.since, idleMs: 0 };
    log(...migrationLogLine(running, last.lines), { database });
  };
}
