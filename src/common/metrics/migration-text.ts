import type { RunningMigration } from './public.ts';

/** How often the log says that a migration is still running. */
export const MIGRATION_LOG_MS = 10_000;
/** The default log shows only warnings, and a migration that takes minutes should not be silent there. */
const LINES_PER_WARNING = 6;
/** A pause between two batches is mentioned once it is this long. */
const IDLE_MS = 5_000;

type Phase = Pick<RunningMigration, 'phase' | 'progress' | 'ageMs' | 'idleMs'>;

/** Returns a phrase such as "dry run for 1 min 5 s: statement 2 of 3". */
export function phaseText({ phase, progress, ageMs, idleMs }: Phase): string {
  const idle = idleMs < IDLE_MS ? '' : `, but no batch has begun for ${timeText(idleMs)}`;
  return `${phase} for ${timeText(ageMs)}${idle}${progress === '' ? '' : `: ${progress}`}`;
}

/** Returns the level and the message with which a migration is logged for the `count`th time, from 1. */
export function migrationLogLine(
  migration: Phase & { readonly name: string },
  count: number,
): readonly ['info' | 'warn', string] {
  const level = count % LINES_PER_WARNING === 0 ? 'warn' : 'info';
  return [level, `migration ${migration.name} is still running: ${phaseText(migration)}`];
}

function timeText(ms: number): string {
  const seconds = Math.floor(ms / 1_000);
  return seconds < 60 ? `${seconds} s` : `${Math.floor(seconds / 60)} min ${seconds % 60} s`;
}
