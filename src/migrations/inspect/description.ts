import type {
  AppliedStatus,
  NamespaceStatus,
  ParticipantStatus,
  PendingStatus,
} from '../../client/public.ts';
import { roughDuration } from '../../common/base/index.ts';
import { phaseText } from '../../common/metrics/index.ts';
import { batchPhase, isSilent } from '../../common/migration-rules/index.ts';
import { type MigrationProblem, problemsOf } from './problems.ts';
import type { SchemaOverview } from './status.ts';
import { type CommandTarget, participantName } from './suggested-commands.ts';

/** Scheduled jobs that exit without closing could otherwise fill the screen. */
const SILENT_CLIENTS_SHOWN = 5;

export interface InstanceDescription {
  readonly name: string;
  /** Its process and host; '' = unknown. */
  readonly process: string;
  readonly release: string;
  readonly lastContact: string;
  readonly state: string;
}

/** The state of a namespace in words. `quorate migrate status` and the dashboard only lay it out. */
export interface NamespaceDescription
  extends Pick<NamespaceStatus, 'namespace' | 'version' | 'floor' | 'phase'> {
  /** The highest version that an instance knows. */
  readonly newestVersion: number;
  readonly next: readonly { readonly name: string; readonly kind: string }[];
  /** The decisions of operators that are in force. */
  readonly controls: readonly string[];
  readonly instances: readonly InstanceDescription[];
  /** Says how many instances are left out, if any are. */
  readonly hiddenInstances: string | undefined;
  /** The phase of each migration that is under way, and how far it has come. */
  readonly progress: readonly string[];
  readonly problems: readonly MigrationProblem[];
  /** The newest first. `by` is the name of the instance. */
  readonly applied: readonly AppliedStatus[];
}

/** Describes one namespace, with those of the overview's waits and failures that belong to it. */
export function describeNamespace(
  status: NamespaceStatus,
  { waits, failures = [] }: Omit<SchemaOverview, 'statuses'>,
  target: CommandTarget,
): NamespaceDescription {
  const { namespace, version, floor, participants, pending, running = [], applied } = status;
  const isOwn = (each: { readonly namespace: string }): boolean => each.namespace === namespace;
  const own = { statuses: [status], waits: waits.filter(isOwn), failures: failures.filter(isOwn) };
  const names = new Map(participants.map((each) => [each.id, participantName(each)]));
  const controls = Object.entries(status.controls).map(([key, text]) => `${key} ${text}`.trimEnd());
  return {
    namespace,
    version,
    floor,
    phase: status.phase === 'idle' ? (running[0]?.phase ?? 'idle') : status.phase,
    newestVersion: Math.max(version, ...participants.map(({ knows }) => knows)),
    next: pending.map(({ name, kind }) => ({ name, kind })),
    // Drop duplicates: an operator's latest permission to apply a migration is stored twice (`permissionKey`).
    controls: [...new Set(controls)],
    ...describeInstances(participants),
    progress: [
      ...running.map((each) => `${each.name}: ${phaseText(each)}`),
      ...pending.filter((each) => !isReported(each, running)).flatMap(storedProgress),
    ],
    problems: problemsOf(own, target),
    applied: applied.map((each) => ({ ...each, by: names.get(each.by) ?? each.by })),
  };
}

/** Whether a member has said how far the migration has come on the real data. */
function isReported(
  { name, leftBehind }: PendingStatus,
  running: NonNullable<NamespaceStatus['running']>,
): boolean {
  return !leftBehind && running.some((each) => each.name === name && each.phase !== 'dry run');
}

/** Describes what the tables say about the progress of a migration, if anything. */
function storedProgress(status: PendingStatus): readonly string[] {
  const { name, done, stage, isOnline = false, leftBehind, isAttempting } = status;
  if (isAttempting) return [`${name}: an attempt has begun, and is not known to have ended`];
  if (done === 0 && stage === undefined) return [];
  const end = leftBehind
    ? '; the backfill resumes when an instance that declares it is running'
    : '';
  return [`${name}: ${batchPhase(status, isOnline).progress}${end}`];
}

function describeInstances(
  participants: readonly ParticipantStatus[],
): Pick<NamespaceDescription, 'instances' | 'hiddenInstances'> {
  const isLost = (each: ParticipantStatus): boolean =>
    each.kind === 'client' && each.state === 'active' && isSilent(each);
  const newestFirst = participants.filter(isLost).sort((a, b) => b.sinceMs - a.sinceMs);
  const hidden = new Set(newestFirst.slice(SILENT_CLIENTS_SHOWN));
  const instances = participants.filter((each) => !hidden.has(each)).map(describeInstance);
  return {
    instances: instances.sort((a, b) => (a.name < b.name ? -1 : 1)),
    hiddenInstances:
      hidden.size === 0
        ? undefined
        : `and ${hidden.size} more that are not responding, and may have exited without closing; quorate migrate status --json lists them`,
  };
}

function describeInstance(participant: ParticipantStatus): InstanceDescription {
  return {
    name: participantName(participant),
    process: participant.process ?? '',
    release: participant.release,
    lastContact: lastContactText(participant),
    state: stateText(participant),
  };
}

/** Describes when the leader last heard from an instance. */
function lastContactText(participant: ParticipantStatus): string {
  const { silentMs } = participant;
  if (silentMs === undefined) return 'unknown';
  // Show how long it has been silent, not since when: a new leader does not know the time of the last contact.
  return isSilent(participant) ? `none for ${roughDuration(silentMs)}` : 'now';
}

/** Describes what an instance is doing or waiting for, as far as that is known. */
function stateText(participant: ParticipantStatus): string {
  const { state, waitsFor } = participant;
  if (state !== 'active') return state;
  if (isSilent(participant)) return 'not responding';
  return waitsFor === undefined ? 'can serve' : `waiting for ${waitsFor}`;
}
