import type { SchemaEvent } from '../../../client/index.ts';
import { printable, type QuorateError } from '../../../common/base/index.ts';
import { type CommandTarget, withTargetOptions } from '../../../migrations/index.ts';

/** Formats an event as a human-readable line; undefined for events that the status display shows better. */
export function eventText(event: SchemaEvent, target: CommandTarget): string | undefined {
  const text = textOf(event, target);
  return text === undefined ? undefined : printable(text);
}

function textOf(event: SchemaEvent, target: CommandTarget): string | undefined {
  switch (event.kind) {
    case 'started':
      return `${event.name} has started`;
    case 'committed':
      return `${event.name} is applied: ${event.pages} pages, ${event.ms} ms`;
    case 'superseded':
      return `${event.name} was applied by another instance in the meantime`;
    case 'failed':
      return `${event.name} failed: ${event.error.code}: ${withTargetOptions(event.error.message, event.namespace, target)}`;
    case 'refused':
      return `refused: ${event.error.code}: ${withTargetOptions(event.error.message, 'app', target)}`;
    case 'waiting':
      // Hide SCHEMA_TOO_OLD: it only says that a migration is not applied yet, and this command is about to apply it.
      return event.code === 'SCHEMA_TOO_OLD'
        ? undefined
        : `waiting: ${event.code}: ${event.reason}`;
    case 'excluded':
      return `instance ${event.participant} was excluded by the "lagging" or "absent" policy, so migrations no longer wait for it`;
    case 'task':
      return event.error
        ? failedText(`task ${event.name}`, event.error)
        : `task ${event.name} is done`;
    case 'hook':
      return event.error && failedText(`hook ${event.hook} ${event.name}`.trim(), event.error);
    default:
      return undefined;
  }
}

function failedText(what: string, { code, message }: QuorateError): string {
  return `${what} failed: ${code}: ${message}`;
}

export function eventJson(event: SchemaEvent): object {
  const { kind, ...rest } = event;
  const error =
    'error' in rest ? { error: { code: rest.error.code, message: rest.error.message } } : {};
  return { event: kind, ...rest, ...error };
}
