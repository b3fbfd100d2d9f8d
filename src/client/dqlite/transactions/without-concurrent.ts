import type { Call } from '../../call.ts';
import type { RunRequest } from '../../links/link.ts';
import { beginsConcurrent } from '../../links/statement-effects.ts';

/* Serves C dqlite: its leaders have no concurrent transactions. */

/** Turns BEGIN CONCURRENT into BEGIN IMMEDIATE. */
export function withoutConcurrent(run: RunRequest, call: Call): RunRequest {
  if (!beginsConcurrent(run)) return run;
  const [{ parameters }] = run.statements;
  call.lockReason = 'older-leader';
  return { ...run, statements: [{ sql: 'BEGIN IMMEDIATE', parameters }] };
}
