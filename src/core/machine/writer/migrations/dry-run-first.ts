import { failureOf, QuorateError } from '../../../../common/base/index.ts';
import {
  breaksOlderCode,
  counts,
  type DryRunDemand,
  type DryRunReport,
  isInconclusive,
  isPermitted,
  olderParticipants,
  parseDryRun,
} from '../../../../common/migration-rules/index.ts';
import { dryRunSteps, finish, type MigrationContext, whyNotOnline } from '../../../schema/index.ts';
import { reportPhase } from './phase-reports.ts';
import { type SchemaWork, writeWithin } from './schema-work.ts';

/** Rolls back a migration that may not be committed before a dry run (MI16). It never reaches a client. */
export class NeedsDryRun extends QuorateError {
  constructor() {
    super('MIGRATION_BLOCKED', 'the migration needs a dry run first');
  }
}

export function demandOf(
  { participants }: SchemaWork,
  { store, program, entry }: MigrationContext,
): DryRunDemand {
  const situation = store.situation();
  const presence = participants.presence();
  return {
    outcome: 'rehearse',
    maySkip: isPermitted(situation, 'skip-dry-run', entry),
    isNew: store.isNew,
    isBesideOlderCode: olderParticipants(situation, entry).some((each) => counts(each, presence)),
    trial: situation.jobs.get(entry.name)?.trials[program.digest],
  };
}

/** Whether nothing has been written since the version that a dry run has copied. */
export function isOfCurrentData(
  { database: { store } }: SchemaWork,
  { index }: { readonly index?: number | undefined },
): boolean {
  return store.published.index === index && store.head.change === store.published.change;
}

/** Makes a migration throw NeedsDryRun before it locks out the release that has the schema `version`. */
export function withoutLockOut(context: MigrationContext, version: number): MigrationContext {
  if (context.store.state().floor > version) return context;
  if (breaksOlderCode(context.entry)) throw new NeedsDryRun();
  return {
    ...context,
    beforeLockOut(lockOut) {
      context.beforeLockOut?.(lockOut);
      throw new NeedsDryRun();
    },
  };
}

/** Does a dry run on the newest version while writers wait. Returns undefined if it needs more than `limitMs`, or too much space. */
export function repeatDryRun(
  work: SchemaWork,
  request: string,
  limitMs: number,
): DryRunReport | undefined {
  const { engine, clock, limits, arena, guard, members } = work.state;
  const { store } = work.database;
  const { temporaryFile } = arena;
  const { transactionBytes } = members;
  const parsed = parseDryRun(request);
  const { namespace } = parsed.manifest.manifest;
  // The hook may run the writes of other databases, for which the limit still holds (M13).
  const interrupted = (mayNest: boolean): boolean => {
    engine.transactionBytes = members.transactionBytes;
    const mustStop = guard.hooks.progress?.(mayNest) === true;
    engine.transactionBytes = Number.MAX_SAFE_INTEGER;
    return mustStop;
  };
  const platform = {
    engine,
    clock,
    limits: { ...limits, transactionBytes },
    interrupted,
    temporaryFile,
    whyNotOnline,
    onProgress: (name: string, progress: string) =>
      reportPhase(work, { namespace, name }, 'dry run', progress),
  };
  const head = {
    memory: store.memory,
    pinPublished: () => store.pinHead(),
    release: store.release.bind(store),
  };
  try {
    return writeWithin(work, limitMs, () => {
      // The dry run reports a transaction that is too large, since its migration may run online.
      engine.transactionBytes = Number.MAX_SAFE_INTEGER;
      return finish(dryRunSteps(platform, head, parsed));
    });
  } catch (error) {
    if (!takeTimeout(work) && failureOf(error).code !== 'REHEARSAL_TOO_LARGE') throw error;
    return undefined;
  } finally {
    engine.transactionBytes = members.transactionBytes;
  }
}

/** Returns whether a limit on blocking writers has stopped the request's last statement, and lets the request go on. */
export function takeTimeout({ job }: SchemaWork): boolean {
  if (job.stop !== 'total' && job.stop !== 'statement') return false;
  job.stop = undefined;
  return true;
}

/** No release needs a contract, so its failure does not count. Nor does one that proves nothing. */
export function hasPassed({ migrations }: DryRunReport): boolean {
  return migrations.every((tried) => {
    const { kind, outcome, exceeds, canRunOnline } = tried;
    const isTooLarge = exceeds === 'transactionBytes' && !canRunOnline;
    return kind === 'contract' || isInconclusive(tried) || (outcome !== 'failed' && !isTooLarge);
  });
}
