import { type Clock, QuorateError } from '../../common/base/index.ts';
import {
  IN_BATCHES,
  isTooSlow,
  type MigrationDryRun,
  notOnlineText,
  runsOnline,
  type Trial,
  tooSlowText,
} from '../../common/migration-rules/index.ts';
import { TOO_LARGE } from '../inspect/dry-run-findings.ts';

/** Pause before a dry run is requested again after a temporary error, as when the node is busy with another. */
const FIRST_RETRY_MS = 5;
const RETRY_MS = 250;
const TOO_SLOW = new Set(['TIMEOUT', 'SNAPSHOT_TOO_OLD']);

/** The options of a dry run that decides whether a release may go ahead. */
export const DECIDING = {
  passesFunctions: true,
  withoutCounts: true,
  guardsDefaults: true,
} as const;

export interface DryRunOutcome extends Pick<Trial, 'outcome' | 'text' | 'outageMs' | 'online'> {
  /** The migration that has failed, and its error code. */
  readonly failing?: string;
  readonly code?: string;
}

/** Whether a dry run has ended with an error that another attempt would probably meet again. */
function cannotFinish({ code, retryable }: QuorateError): boolean {
  return TOO_SLOW.has(code) || !(retryable || code === 'REHEARSAL_BUSY');
}

/** Repeats one dry run after temporary errors, so that they do not restart a pass over many databases. */
export async function patiently(
  clock: Pick<Clock, 'after'>,
  signal: AbortSignal,
  attempt: () => Promise<DryRunOutcome>,
): Promise<DryRunOutcome> {
  for (let pauseMs = FIRST_RETRY_MS; ; pauseMs = Math.min(RETRY_MS, 2 * pauseMs)) {
    try {
      return await attempt();
    } catch (error) {
      if (!(error instanceof QuorateError) || signal.aborted) throw error;
      if (cannotFinish(error)) return { outcome: 'unknown', text: error.message };
    }
    await new Promise<void>((resolve) => clock.after(pauseMs, resolve));
  }
}

/** Returns why the first of these migrations that would not be applied has not passed. */
export function outcomeOfSql(migrations: readonly MigrationDryRun[]): DryRunOutcome {
  const online: string[] = [];
  for (const migration of migrations) {
    const { name, outcome, code, message, stallMs, stallLimitMs, exceeds } = migration;
    const failed = { outcome: 'failed', failing: name } as const;
    if (outcome !== 'applied') {
      const text = message.startsWith(name) ? message : `${name}: ${message}`;
      return outcome === 'failed' ? { ...failed, code, text } : { outcome: 'unknown', text };
    }
    if (runsOnline(migration)) {
      online.push(name);
      continue;
    }
    if (exceeds === 'transactionBytes') {
      const text = `${name} ${TOO_LARGE}${notOnlineText(migration)}: ${IN_BATCHES}`;
      return { ...failed, code: 'MIGRATION_TOO_LARGE', text };
    }
    if (isTooSlow(migration)) {
      const text = tooSlowText(
        name,
        `${stallMs} ms, but its limit is ${stallLimitMs} ms`,
        migration,
      );
      return { ...failed, code: 'MIGRATION_STALL', text };
    }
  }
  return { outcome: 'passed', text: '', ...(online.length > 0 && { online }) };
}
