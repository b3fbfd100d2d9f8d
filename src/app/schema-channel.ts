import { channel } from 'node:diagnostics_channel';
import type { SchemaEvent } from '../client/index.ts';
import type { QuorateError } from '../common/base/index.ts';
import { SystemRandom, systemClock } from '../common/platform/index.ts';

const SCHEMA = channel('quorate:schema');

/** Publishes schema events for tracing tools on the diagnostics channel `quorate:schema`: `{ database, event }`. */
export function publishSchemaEvent(database: string, event: SchemaEvent): void {
  if (SCHEMA.hasSubscribers) SCHEMA.publish({ database, event });
}

/** Reports a mistake in the program that no call can throw. The process prints it to standard error and continues. */
export function warnOfMistake({ message, code, cause }: QuorateError): void {
  process.emitWarning(message, { code, detail: cause instanceof Error ? (cause.stack ?? '') : '' });
}

/** What schemas need from the process that declares them. */
export const SCHEMA_PLATFORM = {
  clock: systemClock,
  random: new SystemRandom(),
  sink: publishSchemaEvent,
  warn: warnOfMistake,
};
