import { sharedSymbol } from '../../common/base/index.ts';
import type {
  ConnectionCounters,
  ExtensionParameters,
  StatementContext,
} from '../../common/wire/index.ts';

/*
 * A driver's connection is emulated: each of its statements may run on another SQLite connection and host. So its context
 * travels with a statement's parameters or a script's options, and the counters come back with the result of a write.
 */

export type { ConnectionCounters, StatementContext };

const CONTEXT = sharedSymbol('statement-context');

/** Adds to the context of parameters, options or a result, and returns that same object. */
export function withContext<T extends object>(
  carrier: T,
  context: StatementContext | undefined,
): T {
  if (context === undefined) return carrier;
  const earlier = contextOf(carrier);
  return Object.assign(carrier, { [CONTEXT]: earlier ? { ...earlier, ...context } : context });
}

export function contextOf(carrier: object | undefined): StatementContext | undefined {
  return (carrier as Readonly<Record<symbol, StatementContext>> | undefined)?.[CONTEXT];
}

export function countersOf(carrier: object | undefined): ConnectionCounters | undefined {
  return contextOf(carrier)?.counters;
}

/** Returns parameters that do or do not ask the node to refuse their `Date` beside times of another format. */
export function withDefaultDate(
  parameters: ExtensionParameters,
  hasDefaultDate: boolean,
): ExtensionParameters {
  return { ...parameters, context: { ...parameters.context, hasDefaultDate } };
}
