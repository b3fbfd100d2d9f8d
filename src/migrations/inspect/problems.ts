import type { NamespaceStatus, ParticipantStatus, Wait } from '../../client/public.ts';
import { roughDuration } from '../../common/base/index.ts';
import { ATTEMPTS_MAX, isSilent } from '../../common/migration-rules/index.ts';
import type { SchemaOverview } from './status.ts';
import {
  type CommandTarget,
  migrateLine,
  participantName,
  withTargetOptions,
} from './suggested-commands.ts';

const SHOWN = 20;

/** Why a migration is not applied, in words for an operator. */
export interface MigrationProblem {
  /** Whether the migration or its dry run has failed. Otherwise it only waits. */
  readonly isFailure: boolean;
  readonly text: string;
  /** The instances that the migration waits for. */
  readonly details: readonly string[];
  /** Command lines that would unblock the migration. */
  readonly commands: readonly string[];
}

/** Describes the migrations that wait or have failed. */
export function problemsOf(
  { statuses, waits, failures = [] }: SchemaOverview,
  target: CommandTarget,
): readonly MigrationProblem[] {
  const explained = new Set(waits.map(({ migration }) => migration));
  const unexplained = statuses.flatMap(({ namespace, pending }) =>
    pending
      .filter(({ name, error }) => error !== '' && !explained.has(name))
      .map((failed) => pendingFailure(failed, namespace, target)),
  );
  const hasFailed = ({ namespace, migration }: Wait): boolean => {
    const status = statuses.find((each) => each.namespace === namespace);
    const { error = '', trial } = status?.pending.find(({ name }) => name === migration) ?? {};
    return error !== '' || trial?.outcome === 'failed';
  };
  return [
    ...waits.map((wait) => ({ ...waitProblem(wait, target), isFailure: hasFailed(wait) })),
    ...unexplained,
    ...failures.map(({ name, error }) => failure(`${name} FAILED and is not applied: ${error}`)),
  ];
}

export function waitProblem(wait: Wait, target: CommandTarget): MigrationProblem {
  const { migration, namespace, why, participants, commands } = wait;
  const details = participants.slice(0, SHOWN).map((each) => `for ${participantText(each)}`);
  if (participants.length > SHOWN) details.push(`and ${participants.length - SHOWN} more`);
  return {
    isFailure: false,
    text: `${migration} is waiting: ${withTargetOptions(why, namespace, target)}`,
    details,
    commands: commands.slice(0, SHOWN).map((words) => migrateLine(words, namespace, target)),
  };
}

/** A migration can be stuck although no instance is registered that waits for it, as on a tenant. */
function pendingFailure(
  { name, attempts, error }: NamespaceStatus['pending'][number],
  namespace: string,
  target: CommandTarget,
): MigrationProblem {
  if (attempts < ATTEMPTS_MAX) return failure(`${name} failed and will be retried: ${error}`);
  const repair = migrateLine(['repair', name], namespace, target);
  return failure(`${name} failed and will not be retried automatically: ${error}`, [repair]);
}

function failure(text: string, commands: readonly string[] = []): MigrationProblem {
  return { isFailure: true, text, details: [], commands };
}

function participantText(participant: ParticipantStatus): string {
  const { release, knows } = participant;
  const code = release === '' ? `knows migrations up to version ${knows}` : `release ${release}`;
  const silence = isSilent(participant)
    ? `, no contact for ${roughDuration(participant.silentMs ?? 0)}`
    : '';
  return `${participantName(participant)} (${code}${silence})`;
}
