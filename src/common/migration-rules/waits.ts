import { LIMITS, shellCommand } from '../base/index.ts';
import { allowsRollout, outageText, unfinishedDryRun } from './dry-run-messages.ts';
import { graceLeftMs } from './heartbeat.ts';
import { inLine, type ManifestEntry, WHOLE_CLUSTER } from './manifest.ts';
import { breaksOlderCode, knowsMigration, neededNext } from './release-compatibility.ts';
import type { Participant } from './schema-state.ts';
import {
  type Attempts,
  type BrokenCode,
  type Job,
  NO_ATTEMPTS,
  type Situation,
  type Trial,
} from './situation.ts';

/** Number of failed attempts after which a migration is not tried again automatically (ML4). */
export const ATTEMPTS_MAX = 3;
/** Instances that use migrations contact the leader every few seconds. One that is silent this long may be gone. */
export const SILENT_MS = 15_000;
/** Longest pause before a migration that took too long is tried again. */
export const LATE_PAUSE_MS = 600_000;

/** What the leader knows about members and about its last contact with participants. Not stored in the tables. */
export interface Presence {
  /** Addresses of the cluster's members by id; undefined = unknown, so every node is taken to be a member. */
  readonly members: ReadonlyMap<string, string> | undefined;
  /** Members that run or may run C dqlite, by id. C dqlite does not lock out older code after a breaking migration. */
  readonly unfenced: ReadonlyMap<string, 'c' | 'silent' | 'unknown'>;
  /** Addresses of the members that are not known to serve the old names of renamed tables and columns. */
  readonly withoutOldNames: readonly string[];
  /** Whether a leader has answered. Only it judges migrations without a stated kind, which otherwise count as breaking. */
  readonly judges?: boolean | undefined;
  /** Time of the leader's clock, in ms since 1970; undefined = unknown. */
  readonly nowMs: number | undefined;
  /** Time since the leader's last contact with a participant, in ms; undefined = unknown. */
  silentMs(id: string): number | undefined;
  /** For how long an instance without a connection to the leader has been silent, in ms; undefined = it has one. */
  disconnectedMs?(id: string): number | undefined;
}

/** A member of the cluster, as its leader knows it. */
export interface KnownMember {
  readonly id: string;
  readonly address: string;
  /**
   * What the member runs. 'silent': reachable but does not say, like old C dqlite.
   * 'unknown': not reached, nor known to the others as Quorate.
   */
  readonly make: 'quorate' | 'c' | 'silent' | 'unknown';
  /** Whether the member serves older code the old names of renamed tables and columns. */
  readonly oldNames?: boolean | undefined;
}

/** `members` is undefined if the cluster's members are unknown. */
export function presenceOf(
  members: readonly KnownMember[] | undefined,
  nowMs: number | undefined,
  silentMs: Presence['silentMs'],
): Presence {
  return {
    members: members && new Map(members.map(({ id, address }) => [id, address])),
    unfenced: new Map(
      (members ?? []).flatMap(({ id, make }) => (make === 'quorate' ? [] : [[id, make]])),
    ),
    withoutOldNames: members?.flatMap((each) => (each.oldNames ? [] : each.address)) ?? [
      'the leader',
    ],
    nowMs,
    silentMs,
  };
}

/** Something that delays a migration. */
export type Obstacle =
  /** An operator has put all migrations on hold. */
  | 'hold'
  /** An operator must confirm that the migration may break older code. */
  | 'finalize'
  /** The migration keeps failing, or a newer build has an edited version of it. An operator must run `repair`. */
  | 'repair'
  /** The migration took too long, and is tried again later. */
  | 'pause'
  /** A member may be running C dqlite, which would not lock out the older code that the migration breaks. */
  | 'member'
  /** A member runs C dqlite, which cannot lock out the older code that the migration breaks. */
  | 'fence'
  /** Some participants run code that would not work after the migration. */
  | 'older-code'
  /** An earlier contract that may change the migration's rows is not applied yet. */
  | 'contract'
  /** A task that the application must do outside the database before the migration is not yet done on all nodes. */
  | 'task'
  /** The schema was changed outside of migrations, and somebody must look at that. */
  | 'drift';

/** A registered node or client, as shown in status reports. */
export interface ParticipantStatus {
  readonly id: string;
  readonly kind: string;
  readonly release: string;
  readonly state: string;
  /** Highest schema version that the participant's code knows. */
  readonly knows: number;
  /** Time at which the participant registered, in ms since 1970. */
  readonly sinceMs: number;
  /** HOST:PORT of a node, if the members of the cluster are known. */
  readonly address?: string | undefined;
  /** Its process and host, such as 'process 4711 on web-2'. Missing if the instance has not told it. */
  readonly process?: string | undefined;
  /** Time since the leader's last contact with the participant, in ms. Missing if unknown, as after an election. */
  readonly silentMs?: number | undefined;
  /** A migration that the participant needs and that is not applied yet. Missing if the participant can serve. */
  readonly waitsFor?: string | undefined;
}

/** An unfinished task that the application must do outside the database before a migration can run. */
export interface OpenTask {
  readonly name: string;
  /** Nodes that must still do the task; empty if it runs once for the whole cluster. */
  readonly nodes: readonly string[];
}

/** One reason that delays a migration, and what would end it. */
export interface Wait {
  readonly namespace: string;
  readonly migration: string;
  readonly obstacle: Obstacle;
  /** The participants that the migration waits for; empty if it waits for an operator. */
  readonly participants: readonly ParticipantStatus[];
  /** The reason in words. */
  readonly why: string;
  /** Arguments of `quorate migrate` that would end the wait, in any order. */
  readonly commands: readonly (readonly string[])[];
}

/** Whether migrations wait for a participant's code. They do so only briefly after its connection has closed. */
export function counts(
  participant: Pick<Participant, 'state' | 'kind' | 'id' | 'heartbeats'>,
  presence: Presence,
): boolean {
  return (graceLeftMs(participant, presence) ?? 0) >= 0 && isExpected(participant, presence);
}

/**
 * Whether a participant runs or may come back: a node while it is a member of the cluster, and a client until its lease
 * ends. It stays registered for that long, and migrations wait for its tasks.
 */
export function isExpected(
  { state, kind, id }: Pick<Participant, 'state' | 'kind' | 'id'>,
  presence: Presence,
): boolean {
  if (state !== 'active') return false;
  if (kind === 'node') return presence.members?.has(id) !== false;
  return (presence.silentMs(id) ?? 0) <= LIMITS.schemaLeaseMs;
}

/** Whether a node or client has not contacted the leader for `SILENT_MS`, and may be gone. False if that is unknown. */
export function isSilent({ silentMs = 0 }: Pick<ParticipantStatus, 'silentMs'>): boolean {
  return silentMs >= SILENT_MS;
}

export function participantStatus(
  { state, programs }: Pick<Situation, 'state' | 'programs'>,
  participant: Participant,
  { members, silentMs }: Presence,
): ParticipantStatus {
  const { id, kind, release, manifest, seenMs } = participant;
  const program = programs.get(manifest);
  const address = kind === 'node' ? members?.get(id) : undefined;
  return {
    id,
    kind,
    release,
    state: participant.state,
    sinceMs: seenMs,
    knows: program?.max ?? 0,
    address,
    process: participant.process,
    silentMs: silentMs(id),
    waitsFor: program && neededNext(program, state),
  };
}

/**
 * Returns a migration with the kind that applies now. One that the leader judges, which is a rename or one without a
 * stated kind, is `expand` until something speaks against that.
 */
export function effectiveEntry(
  situation: Situation,
  entry: ManifestEntry,
  presence: Presence,
): ManifestEntry {
  if ((entry.auto ?? entry.renames) === undefined) return entry;
  const isBreaking = whyBreaking(situation, entry, presence) !== undefined;
  return { ...entry, kind: isBreaking ? 'breaking' : 'expand' };
}

/** Returns why a migration that the leader judges is a breaking one, as far as is known before it runs (again). */
function whyBreaking(
  { state, jobs }: Situation,
  entry: ManifestEntry,
  { withoutOldNames, judges }: Presence,
): string | undefined {
  const { auto, renames } = entry;
  const terms = auto ?? renames;
  if (terms === undefined) return undefined;
  const { breaks } = attemptsAt(jobs.get(entry.name), entry);
  if (breaks?.isBreaking === true) return breaks.why;
  if (auto !== undefined && judges !== true) {
    return 'the migration has no stated kind, and no leader has answered that could judge it';
  }
  const mayRename = auto?.mayRename !== false;
  const contract = terms.after.find((name) => !Object.hasOwn(state.contracts, name));
  if (contract !== undefined) {
    const uses = mayRename ? 'uses the old names' : 'may use what this one replaces,';
    return `the earlier migration ${contract} ${uses} and is not applied yet`;
  }
  if (!mayRename || withoutOldNames.length === 0) return undefined;
  return (
    `the rename cannot keep the old names available on ${withoutOldNames.join(', ')}: ` +
    'that member runs C dqlite, or the leader has not reached it'
  );
}

/** Returns active participants whose code would not work after a migration. */
export function blockers(situation: Situation, entry: ManifestEntry): readonly Participant[] {
  const older = olderParticipants(situation, entry);
  if (breaksOlderCode(entry)) return older;
  const { breaks } = attemptsAt(situation.jobs.get(entry.name), entry);
  // A kind that was stated since then overrules the leader's judgement.
  if (breaks === undefined || breaks.isBreaking || mayBreakOlderCode(situation, entry)) return [];
  return older.filter(({ manifest }) => breaks.manifests.includes(manifest));
}

/** Returns active participants whose code does not know a migration. */
export function olderParticipants(
  { participants, programs }: Pick<Situation, 'participants' | 'programs'>,
  entry: ManifestEntry,
): readonly Participant[] {
  return participants.filter(({ state, manifest }) => {
    const program = programs.get(manifest);
    return state === 'active' && (program === undefined || !knowsMigration(program, entry));
  });
}

/** An operator's permission for one migration: to break older code, to run beside C dqlite, or to go without a dry run. */
export type Permission = 'finalized' | 'override-fence' | 'skip-dry-run';

/**
 * Returns the key under which a permission for one migration is stored. A database may also have one under the key
 * `permission` alone, with the migration's name as its value.
 */
export function permissionKey(permission: Permission, migration: string): string {
  return `${permission} ${migration}`;
}

export function isPermitted(
  { controls }: Pick<Situation, 'controls'>,
  permission: Permission,
  { name }: Pick<ManifestEntry, 'name'>,
): boolean {
  return controls.get(permission) === name || controls.has(permissionKey(permission, name));
}

/** Whether an operator has allowed this migration by name, even if older code still runs. */
export function mayBreakOlderCode(
  situation: Pick<Situation, 'controls'>,
  entry: ManifestEntry,
): boolean {
  return isPermitted(situation, 'finalized', entry);
}

/** Returns the application's unfinished tasks that a migration waits for, each with the nodes that must still do it. */
export function openTasks(
  { participants, tasks }: Situation,
  entry: ManifestEntry,
): readonly OpenTask[] {
  const nodes = participants.filter(({ state, kind }) => state === 'active' && kind === 'node');
  return (entry.tasks ?? []).flatMap(({ name, once }) => {
    const done = tasks.get(name) ?? new Set();
    if (done.has(WHOLE_CLUSTER)) return [];
    const missing = once === 'node' ? nodes.filter(({ id }) => !done.has(id)) : [];
    if (once === 'node' && missing.length === 0) return [];
    return { name, nodes: missing.map(({ id }) => id) };
  });
}

/** Returns the failed attempts to apply a migration with this checksum, ignoring those of edited versions. */
function attemptsAt(job: Job | undefined, { checksum }: ManifestEntry): Attempts {
  if (job === undefined) return NO_ATTEMPTS;
  if (job.texts !== undefined) return job.texts[checksum] ?? NO_ATTEMPTS;
  return job.isOnlyText ? { ...NO_ATTEMPTS, ...job } : NO_ATTEMPTS;
}

/** Returns the newest dry run of a migration, counting only those by instances that are still active. */
export function lastDryRunOf({ participants, jobs }: Situation, name: string): Trial | undefined {
  const current = new Set(
    participants.filter(({ state }) => state === 'active').map(({ manifest }) => manifest),
  );
  return Object.entries(jobs.get(name)?.trials ?? {})
    .filter(([program]) => current.has(program))
    .map(([, dryRun]) => dryRun)
    .sort((a, b) => b.at - a.at)[0];
}

/** Returns the next migration that the release with `entry` needs in order to serve; undefined if it can serve. */
function neededBeforeServing(
  { participants, programs, state }: Situation,
  entry: ManifestEntry,
): string | undefined {
  const needed = participants.flatMap(({ manifest }) => {
    const program = programs.get(manifest);
    return program && knowsMigration(program, entry) ? [neededNext(program, state)] : [];
  });
  if (needed.includes(undefined)) return undefined;
  return needed[0] ?? (inLine(entry) ? entry.name : undefined);
}

/** Returns why older instances must keep running, given the dry run of the migration `name`; undefined = they may stop. */
export function dryRunObjection(
  situation: Pick<Situation, 'controls' | 'jobs'>,
  name: string,
  dryRun: Trial | undefined,
): string | undefined {
  if (dryRun?.outcome === 'failed') {
    return `the migration would fail, so keep the older instances running, and fix the data or the migration. Its dry run reported: ${dryRun.text}`;
  }
  const { online, done = 0 } = situation.jobs.get(name) ?? {};
  if (online?.isReady !== true && (online !== undefined || dryRun?.online?.includes(name))) {
    return `its tables are being copied online (${done} rows so far), so keep the older instances running`;
  }
  if (allowsRollout(dryRun) || isPermitted(situation, 'skip-dry-run', { name })) return undefined;
  if (dryRun === undefined)
    return 'a dry run of the migration is in progress on a copy of the data';
  return unfinishedDryRun(name, dryRun.text);
}

/**
 * Returns all reasons why a due migration must wait; empty = it may run. The leader refuses it with the first reason,
 * and status reports show the same list. `attemptsMax` is the number of failed attempts that are allowed (MI4).
 * `found` is why the running attempt has turned out to be a breaking migration.
 */
export function waitsOf(
  situation: Situation,
  declared: ManifestEntry,
  presence: Presence,
  attemptsMax = ATTEMPTS_MAX,
  found?: string,
): readonly Wait[] {
  const entry = effectiveEntry(situation, declared, presence);
  const { state, participants, controls, jobs, tables } = situation;
  const { name } = entry;
  // The leader has found nothing in its way.
  if (jobs.get(name)?.isAttempting) return [];
  const waits: Wait[] = [];
  const add = (
    obstacle: Obstacle,
    why: string,
    commands: Wait['commands'],
    who: readonly Participant[] = [],
    mayGo = true,
  ): void => {
    const late = who.map((each) => participantStatus(situation, each, presence));
    // Suggest the command `exclude` only for nodes that no longer respond. Running instances must be upgraded.
    const gone = late.filter((each) => mayGo && each.kind === 'node' && isSilent(each));
    waits.push({
      namespace: state.namespace,
      migration: name,
      obstacle,
      participants: late,
      why: gone.length === 0 ? why : `${why}, or exclude an instance that is gone for good`,
      commands: [...commands, ...gone.map(({ id }) => ['exclude', id])],
    });
  };
  const hold = controls.get('hold');
  if (hold !== undefined) {
    const reason = hold === '' ? '' : ` (${hold})`;
    add('hold', `an operator has put all migrations on hold${reason}`, [['release']]);
  }
  const mayBreak = controls.get('finalized') === '*' || mayBreakOlderCode(situation, entry);
  if (breaksOlderCode(entry) && controls.get('finalize-policy') === 'manual' && !mayBreak) {
    const why = 'the migration breaks older code, so an operator must approve it';
    add('finalize', why, [['release', name]]);
  }
  const { attempts, error, replaced, late, breaks, isGivenUp } = attemptsAt(jobs.get(name), entry);
  if (replaced) {
    const why = 'a newer build contains an edited version of this migration: deploy that build';
    add(
      'repair',
      `${why}, or repair the migration to go back to the version from before that edit`,
      [['repair', name]],
    );
  } else if (attempts >= attemptsMax) {
    const why = `the migration failed ${attempts} times and will not be retried automatically. The last error: ${error}`;
    add('repair', isGivenUp ? error : why, [['repair', name]]);
  } else if (late !== undefined && isAhead(late.again, presence.nowMs)) {
    const at = new Date(late.again).toISOString();
    add('pause', `the migration took too long and will be retried at ${at}: ${error}`, [
      ['repair', name],
    ]);
  }
  if (breaksOlderCode(entry) && !isPermitted(situation, 'override-fence', entry)) {
    for (const [id, make] of presence.unfenced) {
      // Ignore a member that an operator has excluded from migrations only if the leader never reached it. A member
      // that accepts connections is still running.
      const isExcluded = participants.some((each) => each.id === id && each.state === 'excluded');
      if (make === 'unknown' && isExcluded) continue;
      const address = presence.members?.get(id) ?? id;
      if (make === 'c') add('fence', `${address} ${IS_C}`, [['override', name]]);
      else add('member', `${address} ${MAY_BE_C[make]}`, []);
    }
  }
  const older = blockers(situation, entry).filter((each) => counts(each, presence));
  const contract = awaitedContract(situation, breaks);
  if (contract !== undefined) {
    const own = waitsOf(situation, contract, presence);
    // As long as only older instances are in the contract's way, stopping them is enough.
    const other = own.find(({ obstacle }) => obstacle !== 'older-code');
    const cause = other ? `. The contract is waiting too: ${other.why}` : '';
    if (other !== undefined || older.length === 0)
      add('contract', `${breaks?.why}${cause}`, other?.commands ?? []);
  }
  if (older.length > 0) {
    const needed = neededBeforeServing(situation, entry);
    const dryRun = lastDryRunOf(situation, needed ?? name);
    const cause = found ?? whyBreaking(situation, entry, presence) ?? breaks?.why;
    const reason = cause === undefined ? '' : ` (${cause})`;
    const objection = dryRun && dryRunObjection(situation, needed ?? name, dryRun);
    if (objection !== undefined) add('older-code', objection, [], older, false);
    else {
      const isUntried = needed !== undefined && dryRunObjection(situation, needed, dryRun);
      const advice = isUntried
        ? 'keep them running until the dry run of the new release has passed'
        : `upgrade them${outageText(dryRun)}`;
      const why = contract
        ? `${breaks?.why}. The contract is waiting for instances that run older code: ${advice}`
        : `instances that run older code would break${reason}: ${advice}`;
      add('older-code', why, [], older);
    }
  }
  for (const task of openTasks(situation, entry)) {
    const missing = participants.filter(
      (each) => task.nodes.includes(each.id) && isExpected(each, presence),
    );
    if (missing.length === 0 && task.nodes.length > 0) continue;
    const why = `the task ${task.name} has not finished yet (instances report its errors in "task" events): wait for it`;
    add('task', why, [], missing);
  }
  if (tables.isDrifted) add('drift', DRIFTED, [['accept-drift']]);
  return waits;
}

/** Returns the contract that the leader has found a migration to depend on, until that is applied. */
function awaitedContract(
  { state, participants, programs }: Situation,
  breaks: BrokenCode | undefined,
): ManifestEntry | undefined {
  const name = breaks?.contract;
  if (name === undefined || Object.hasOwn(state.contracts, name)) return undefined;
  return participants
    .map(({ manifest }) => programs.get(manifest)?.entry(name))
    .find((entry) => entry !== undefined && !inLine(entry));
}

export const DRIFTED =
  'the schema was changed outside of migrations: undo that change, or accept it with accept-drift';

const IS_C =
  'runs C dqlite, which cannot keep older application code from using the new schema: replace it with a Quorate node, or override this check';
const MAY_BE_C = {
  silent:
    'does not report which software it runs. It may be C dqlite, which cannot keep older application code from using the new schema',
  unknown:
    'has never been reached by the leader. It may run C dqlite, ' +
    'which cannot keep older application code from using the new schema: start that node, or remove it from the cluster if it is gone for good',
};

/** Whether a retry time is in the future. A time beyond the longest pause comes from a wrong clock, and is ignored. */
function isAhead(time: number, nowMs: number | undefined): boolean {
  return nowMs === undefined || (time > nowMs && time <= nowMs + LATE_PAUSE_MS);
}

/** Returns one sentence that says why a migration waits, with the commands that would let it proceed. */
export function waitText({ migration, participants, why, commands }: Wait): string {
  const who = participants.map(({ id, address = id, release, knows }) => {
    return `${address} (${release === '' ? `knows migrations up to version ${knows}` : `release ${release}`})`;
  });
  const lines = commands.map((words) => shellCommand`quorate migrate ${words}`);
  const names = who.length === 0 ? '' : ` for ${who.join(', ')}`;
  return `${migration} is waiting${names}: ${why}${lines.length === 0 ? '' : `. Suggested command: ${lines.join(', ')}`}`;
}

/** Returns the unresponsive nodes that delay migrations. Silent clients are left out: they stop counting by timeout. */
export function silentNodes(
  participants: readonly Participant[],
  presence: Presence,
): readonly { readonly id: string; readonly ms: number }[] {
  const nodes = participants.filter((each) => each.kind === 'node' && counts(each, presence));
  return [...new Set(nodes.map(({ id }) => id))]
    .map((id) => ({ id, ms: Math.floor(presence.silentMs(id) ?? 0) }))
    .filter(({ ms }) => ms >= SILENT_MS);
}
