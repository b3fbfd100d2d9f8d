import {
  type Disk,
  type Member,
  must,
  type NodeId,
  QuorateError,
} from '../../common/base/index.ts';
import {
  findLog,
  ignoreDamage,
  isUnreadable,
  type LoadedDirectory,
  type SnapshotSink,
} from '../log/index.ts';
import { type BaseState, EMPTY_STATE, isIntact } from './base-states.ts';
import type { KnownConfiguration } from './log-survey.ts';
import { type RecoveredState, type RecoveryOptions, recoverState } from './recover-state.ts';
import { findSources, type Sources } from './sources.ts';

/** Log entries that a directory once had, and that the databases lack because of damage. */
export interface MissingEntries {
  readonly first: number;
  /** The last entry of which a file has a trace; undefined = none from `first` on has left one. */
  readonly last: number | undefined;
  /** Whether the log ends in unreadable bytes, which may have held later entries. */
  readonly mayBeMore: boolean;
}

/** The newest state of the databases that the intact parts of a directory yield. */
export interface DirectoryContent extends RecoveredState {
  readonly sources: Sources;
  /** What a starting node would find; undefined = it would refuse to start. */
  readonly loaded: LoadedDirectory | undefined;
  /** The first damage that was found. It has cost no data unless entries are `missing`. */
  readonly damage: QuorateError | undefined;
  readonly missing: MissingEntries | undefined;
  /** Why the databases may not be a state that ever existed; undefined = the index of each applied entry is confirmed. */
  readonly doubt: string | undefined;
  /** The last usable entry. It is after `lastIndex` only with `committedOnly`. */
  readonly usableIndex: number;
  /** Highest log index that is known to be committed. */
  readonly committed: number;
  readonly members: readonly Member[];
}

export interface ReadOptions extends RecoveryOptions {
  /** The node that owns the directory. */
  readonly id?: NodeId | undefined;
  readonly committedOnly?: boolean | undefined;
}

/** Makes `findLog` verify the files without keeping their content. */
const DISCARD: SnapshotSink = {
  begin: () => undefined,
  chunk: () => Promise.resolve(),
  dropsCommands: true,
};

/** Reads a directory without changing it. Damage is part of the result. Throws DISK_FAILED, DiskError. */
export async function readDirectory(
  disk: Disk,
  options: ReadOptions = {},
): Promise<DirectoryContent> {
  const found = await findLog(disk, DISCARD).catch(returnDamage);
  const isRefused = found instanceof QuorateError;
  const sources = await findSources(disk, isRefused || found.quarantined);
  const loaded = isRefused ? await loadFromCheckpoint(disk, sources) : found;
  const { state, usableIndex, rejected } = await newestState(sources, options);
  const isShort = usableIndex < (loaded?.lastIndex ?? 0);
  const shortfall = isShort ? (rejected ?? gapAfter(disk, usableIndex)) : undefined;
  const damage = state.failure ?? (isRefused ? found : shortfall);
  // What a node accepts as the end of its log is the end: anything after it is the remains of a crash.
  const isComplete = loaded?.quarantined === false && !isShort;
  return {
    ...state,
    sources,
    loaded,
    damage,
    missing: isComplete ? undefined : missingAfter(usableIndex, sources),
    doubt: doubtAbout(state, sources),
    usableIndex,
    committed: lastCommitted(sources, state.base, usableIndex, options.id),
    members: configurationsOf(sources, state.base, usableIndex).at(-1)?.members ?? [],
  };
}

/** Whether a directory has a term or an entry, readable or not. */
export async function hasLog(disk: Disk): Promise<boolean> {
  const loaded = await findLog(disk, DISCARD).catch(ignoreDamage);
  return loaded === undefined || loaded.term > 0 || loaded.lastIndex > 0;
}

/** Names the entries for a message, as in "the dump lacks log entries 5 to 7". */
export function missingText({ first, last, mayBeMore }: MissingEntries): string {
  if (last === undefined) return `any log entries from ${first} on`;
  const known = first === last ? `log entry ${first}` : `log entries ${first} to ${last}`;
  return mayBeMore ? `${known} and any later ones` : known;
}

/** This does not depend on signs of damage, since a file that is gone may have left none. */
function doubtAbout(
  { base, lastIndex }: RecoveredState,
  { unconfirmedFrom }: Sources,
): string | undefined {
  if (unconfirmedFrom === undefined || lastIndex < Math.max(unconfirmedFrom, base.index + 1))
    return undefined;
  return (
    `no other file confirms that the open segments continue the log at entry ${unconfirmedFrom}. ` +
    'If a segment file was deleted, emptied or not copied, the data may be inconsistent even if it passes integrity_check: prefer a backup in that case'
  );
}

function returnDamage(error: unknown): QuorateError {
  if (isUnreadable(error)) return error;
  throw error;
}

/** A node that starts from its checkpoint does not notice damage in the snapshot or in older segments. */
async function loadFromCheckpoint(
  disk: Disk,
  { checkpoint }: Sources,
): Promise<LoadedDirectory | undefined> {
  if (checkpoint === undefined) return undefined;
  return await findLog(disk, { ...DISCARD, placed: () => isIntact(checkpoint) }).catch(
    ignoreDamage,
  );
}

interface Choice {
  readonly state: RecoveredState;
  readonly usableIndex: number;
  /** The damage in the most promising base state that could not be used. */
  readonly rejected: QuorateError | undefined;
}

/**
 * Recovers from the intact base state from which the log leads furthest. The checkpoint comes last among equals, because
 * a running node may overwrite its pages.
 */
async function newestState(sources: Sources, options: ReadOptions): Promise<Choice> {
  const { survey, snapshots, checkpoint } = sources;
  // A snapshot that conflicts with the log was about to replace it, however long the log is (S14).
  const replacesLog = (base: BaseState): boolean =>
    base === snapshots[0] && survey.conflictsWith(base);
  const rank = (base: BaseState): number =>
    replacesLog(base) ? Number.MAX_SAFE_INTEGER : survey.reachFrom(base);
  const bases = [...snapshots, EMPTY_STATE, checkpoint].filter((base) => base !== undefined);
  let best: Choice | undefined;
  let rejected: QuorateError | undefined;
  for (const base of bases.sort((a, b) => rank(b) - rank(a))) {
    const reach = survey.reachFrom(base);
    if (best !== undefined && reach <= best.usableIndex) break;
    const end =
      options.committedOnly === true ? lastCommitted(sources, base, reach, options.id) : reach;
    const state = await recoverState(base, end, sources, options).catch(returnDamage);
    if (state instanceof QuorateError) rejected ??= state;
    else if (state.lastIndex === end) return { state, usableIndex: reach, rejected };
    else if (state.lastIndex > (best?.usableIndex ?? -1))
      best = { state, usableIndex: state.lastIndex, rejected };
  }
  return must(best, 'the empty state cannot be damaged');
}

function gapAfter({ path }: Disk, index: number): QuorateError {
  return new QuorateError(
    'LOG_DAMAGED',
    `the log in ${path} has a gap after entry ${index}: a segment file, or its end, is missing.`,
  );
}

function missingAfter(index: number, sources: Sources): MissingEntries | undefined {
  const { highestIndex, hasUnreadableEnd: mayBeMore } = sources;
  const last = highestIndex > index ? highestIndex : undefined;
  if (last === undefined && !mayBeMore) return undefined;
  return { first: index + 1, last, mayBeMore };
}

/** Returns the configurations from that of the base state up to entry `end`. */
function configurationsOf(
  { survey, snapshots, checkpoint }: Sources,
  base: BaseState,
  end: number,
): readonly KnownConfiguration[] {
  // If a snapshot has lost its `.meta` file, another state may still know the members.
  const info = [base, checkpoint, ...snapshots].find(
    (each) => each?.info !== undefined && each.index <= end,
  )?.info;
  const later = survey.configurations.filter(
    ({ index }) => index > (info?.index ?? 0) && index <= end,
  );
  if (info === undefined) return later;
  return [{ index: info.configurationIndex, members: info.configuration.members }, ...later];
}

/**
 * Returns the highest index known to be committed. The stored commit index may lag, so this also uses that snapshots
 * hold only committed entries, a configuration proves the previous one committed (CFG), and a sole voter commits alone.
 */
function lastCommitted(
  sources: Sources,
  base: BaseState,
  end: number,
  id: NodeId | undefined,
): number {
  const configurations = configurationsOf(sources, base, end);
  const members = configurations.at(-1)?.members ?? [];
  const voters = members.filter(({ role }) => role === 'voter');
  const isOwn = id === undefined ? members.length === 1 : voters[0]?.id === id;
  if (voters.length === 1 && isOwn) return end;
  return Math.max(
    base.index,
    configurations.at(-2)?.index ?? 0,
    Math.min(sources.committed, end),
    ...sources.acknowledged.filter((index) => index <= end),
  );
}
