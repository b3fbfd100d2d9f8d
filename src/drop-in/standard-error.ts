import { writeSync } from 'node:fs';
import { type LogRecord, recordText } from '../app/index.ts';

/** Writes a line to standard error. A worker's `console` would need the caller's thread, which is blocked. */
export function report(level: 'info' | 'warn' | 'error', text: string): void {
  try {
    writeSync(2, `quorate ${level}: ${text}\n`);
  } catch {
    // Standard error is closed or full, which must not stop the node.
  }
}

/** Reports the warnings and errors of a node or client. */
export function log(record: LogRecord): void {
  if (record.level === 'warn' || record.level === 'error') report(record.level, recordText(record));
}
