import { setTimeout as delay } from 'node:timers/promises';
import { timeLimit } from '../../app/index.ts';
import type { CallOptions } from '../../client/index.ts';
import { printable, QuorateError } from '../../common/base/index.ts';
import type { CommandTarget, SchemaOverview } from '../../migrations/index.ts';
import { boardOf } from './display/board.ts';
import type { View } from './display/view.ts';
import { waitJson } from './display/wait.ts';

export type PollOutcome = 'reached' | 'timeout' | 'blocked' | 'failed' | 'interrupted';

/** Exit codes of `up`. Like every command, it also uses 1 (error) and 2 (wrong use). */
export const EXIT: Readonly<Record<PollOutcome, number>> = {
  reached: 0,
  timeout: 2,
  blocked: 3,
  failed: 4,
  interrupted: 130,
};

export const EXIT_TEXT =
  'Exit codes: 0 if the migrations are applied, 1 for a general error, ' +
  '2 if --timeout has expired or the command line is invalid, 3 if a migration is still blocked, 4 if a migration failed or was refused.';

/** Result of one poll of the migration state. `end` is set if polling should stop. */
export interface PollResult extends SchemaOverview {
  readonly end?: 'reached' | 'failed' | 'blocked' | undefined;
  /** Explanation that is printed with `end`, such as the error of a failed migration. */
  readonly text?: string | undefined;
  /** For each migration that the leader has refused to start, the error message of the refusal. */
  readonly refusals?: ReadonlyMap<string, string> | undefined;
}

export interface PollOptions {
  readonly view: View;
  readonly target: CommandTarget;
  /** How long to poll; undefined = no limit. */
  readonly timeoutMs?: number | undefined;
  /** Aborted when the user interrupts the command. */
  readonly signal: AbortSignal;
  look(options: CallOptions): Promise<PollResult>;
  /** Shows the result of a poll. By default the view's status display is updated. */
  readonly show?: ((step: PollResult) => void) | undefined;
}

/** Interval between polls. It starts short, because most migrations finish quickly. */
const INTERVAL_MS = { least: 50, most: 1_000 } as const;
const CALL_MS = 10_000;

/** Polls until the requested migrations are applied, have failed or cannot go on, or until the timeout expires. */
export async function pollUntilDone(following: PollOptions): Promise<PollOutcome> {
  const { view, timeoutMs, signal } = following;
  let intervalMs: number = INTERVAL_MS.least;
  const limits = timeoutMs === undefined ? [] : [timeLimit(timeoutMs)];
  const stop = AbortSignal.any([signal, ...limits]);
  let last: PollResult = { statuses: [], waits: [] };
  while (!stop.aborted) {
    const step = await pollOnce(following, stop);
    last = step ?? last;
    if (step?.end !== undefined) return finish(view, step.end, step.text);
    await delay(intervalMs, undefined, { signal: stop }).catch(() => undefined);
    intervalMs = Math.min(2 * intervalMs, INTERVAL_MS.most);
  }
  return finish(view, signal.aborted ? 'interrupted' : endAtTimeout(last), undefined);
}

/** Returns the result to report at a timeout: a migration has failed, is blocked, or just needed more time. */
export function endAtTimeout({ waits, refusals }: PollResult): PollOutcome {
  if (waits.some(({ obstacle }) => obstacle === 'repair')) return 'failed';
  return waits.length > 0 || (refusals !== undefined && refusals.size > 0) ? 'blocked' : 'timeout';
}

/** Polls once and shows the result. Returns undefined if the query failed or was aborted. */
async function pollOnce(
  { look, view, target, show }: PollOptions,
  stop: AbortSignal,
): Promise<PollResult | undefined> {
  const boardShown = (step: PollResult): void =>
    view.board(boardOf(step, target, step.refusals), {
      event: 'status',
      namespaces: step.statuses.map(({ applied: _, ...status }) => status),
      waits: step.waits.map((wait) => waitJson(wait, target)),
    });
  try {
    const step = await look({ signal: stop, timeoutMs: CALL_MS });
    (show ?? boardShown)(step);
    return step;
  } catch (error) {
    if (stop.aborted) return undefined;
    // An invalid database name is rethrown, because polling again cannot fix it.
    if (!(error instanceof QuorateError) || error.code === 'DATABASE_NAME') throw error;
    const { code, message } = error;
    const text = printable(
      `cannot read the migration status from the database: ${code}: ${message}`,
    );
    view.board({ lines: [text], progress: [] }, { event: 'unreachable', code, message });
    return undefined;
  }
}

const TEXTS: Readonly<Record<PollOutcome, string>> = {
  reached: 'done: the requested migrations are applied',
  timeout: 'timed out before the migrations were applied',
  blocked: 'timed out while a migration was still blocked',
  failed: 'failed',
  interrupted: 'interrupted',
};

function finish(view: View, end: PollOutcome, text: string | undefined): PollOutcome {
  const line = text === undefined ? TEXTS[end] : printable(`${end}: ${text}`);
  view.end(line, { event: 'end', end, exitCode: EXIT[end], text });
  return end;
}
