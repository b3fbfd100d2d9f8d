import { channel } from 'node:diagnostics_channel';
import type { SchemaEvent } from '../../client/index.ts';
import { isError, type QuorateError } from '../../common/base/index.ts';
import { SystemRandom, systemClock } from '../../common/platform/index.ts';
import { watchRejections } from './unhandled-rejections.ts';

const SCHEMA = channel('quorate:schema');

/** Publishes schema events for tracing tools on the diagnostics channel `quorate:schema`: `{ database, event }`. */
export function publishSchemaEvent(database: string, event: SchemaEvent): void {
  if (SCHEMA.hasSubscribers) SCHEMA.publish({ database, event });
}

/** Emits a process warning for a programming mistake when there is no caller to throw the error to. */
export function warnOfMistake({ message, code, cause }: QuorateError): void {
  process.emitWarning(message, { code, detail: isError(cause) ? (cause.stack ?? '') : '' });
}

/** What the code for schema migrations needs from this process: a clock, randomness, and outputs for events. */
export const SCHEMA_PLATFORM = {
  clock: systemClock,
  random: new SystemRandom(),
  sink: publishSchemaEvent,
  warn: warnOfMistake,
  watchRejections,
};
