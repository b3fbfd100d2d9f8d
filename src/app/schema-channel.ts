import { channel } from 'node:diagnostics_channel';
import type { SchemaEvent } from '../client/index.ts';
import type { QuorateError } from '../common/base/index.ts';
import { SystemRandom, systemClock } from '../common/platform/index.ts';

const SCHEMA = channel('quorate:schema');

/** Publishes schema events for tracing tools on the diagnostics channel `quorate:schema`: `{ database, event }`. */
export function publishSchemaEvent(database: string, event: SchemaEvent): void {
  if (SCHEMA.hasSubscribers) SCHEMA.publish({ database, event });
}

/** Prints a process warning for a programming mistake that no call can throw. The process continues. */
export function warnOfMistake({ message, code, cause }: QuorateError): void {
  process.emitWarning(message, { code, detail: cause instanceof Error ? (cause.stack ?? '') : '' });
}

/** The clock, randomness and event sinks that this process provides to the schema code. */
export const SCHEMA_PLATFORM = {
  clock: systemClock,
  random: new SystemRandom(),
  sink: publishSchemaEvent,
  warn: warnOfMistake,
};
