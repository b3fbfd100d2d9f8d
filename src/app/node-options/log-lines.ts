/* The log that `--log-level` and `--log-format` ask for. */
import { writeSync } from 'node:fs';
import process from 'node:process';
import { isMainThread } from 'node:worker_threads';
import type { CommandInput, Options } from '../../settings/index.ts';
import { checkStandardError, recordText } from '../logging.ts';
import type { LogSink } from '../options.ts';

const LEVELS = ['debug', 'info', 'warn', 'error'] as const;

export const LOG_OPTIONS: Options = {
  '--log-format text|json': 'format of log lines; default: text',
  '--log-level LEVEL': 'debug, info (default), warn or error',
};

interface LogFormat {
  readonly isJson: boolean;
  readonly level: (typeof LEVELS)[number];
}

/** Throws UsageError. */
export function logFormatOf(input: CommandInput): LogFormat {
  return {
    isJson: input.choice('log-format', ['text', 'json']) === 'json',
    level: input.choice('log-level', LEVELS) ?? 'info',
  };
}

/** Returns a sink that writes a line with the time to standard error, and throws if it cannot. */
export function lineSink({ isJson, level }: LogFormat): LogSink {
  return (record) => {
    if (LEVELS.indexOf(record.level) < LEVELS.indexOf(level)) return;
    const time = new Date(record.time).toISOString();
    const line = isJson
      ? JSON.stringify({ time, level: record.level, message: record.message, ...record.fields })
      : `${time} ${record.level.padEnd(5)} ${recordText(record)}`;
    // A worker's stream needs the main thread, which a synchronous driver blocks.
    if (isMainThread) process.stderr.write(`${line}\n`);
    else writeSync(2, `${line}\n`);
    checkStandardError();
  };
}
