import type { SchemaEvent } from '../../client/index.ts';
import type { Clock, Logger } from '../../common/base/index.ts';
import { progressText } from '../../common/migration-rules/index.ts';

const EVERY_MS = 10_000;
/** The default log shows only warnings, and a migration that takes minutes should not be silent there. */
const LINES_PER_WARNING = 6;

/** Returns a listener that logs the progress of a migration that runs in batches, unless that ends within seconds. */
export function progressLog(
  log: Logger,
  clock: Pick<Clock, 'now'>,
  database: string,
): (event: SchemaEvent) => void {
  let last: { readonly name: string; readonly at: number; readonly lines: number } | undefined;
  return (event) => {
    if (event.kind !== 'batch') return;
    const { name } = event;
    if (last?.name !== name) last = { name, at: clock.now(), lines: 0 };
    if (clock.now() < last.at + EVERY_MS) return;
    last = { name, at: clock.now(), lines: last.lines + 1 };
    const level = last.lines % LINES_PER_WARNING === 0 ? 'warn' : 'info';
    log(level, `migration ${name} is still running: ${progressText(event, 'done')}`, { database });
  };
}
