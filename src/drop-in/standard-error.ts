import { writeSync } from 'node:fs';
import { type LogRecord, recordText } from '../app/index.ts';
import type { Logger } from '../common/base/index.ts';

type Level = 'info' | 'warn' | 'error';

/** Writes a line to standard error. A worker's `console` would need the caller's thread, which is blocked. */
function write(level: Level, text: string): void {
  writeSync(2, `quorate ${level}: ${text}\n`);
}

/** Reports something that concerns the drivers, which may run without a node. */
export function report(level: Level, text: string): void {
  try {
    write(level, text);
  } catch {
    // Standard error is closed or full, which must not stop the program.
  }
}

/** `report`, for code that takes a `Logger`. */
export const logger: Logger = (level, text) => {
  if (level !== 'debug') report(level, text);
};

/** Reports the warnings and errors of a node or client. Throws if it cannot, so that the node counts the line as dropped. */
export function log(record: LogRecord): void {
  if (record.level === 'warn' || record.level === 'error') write(record.level, recordText(record));
}
