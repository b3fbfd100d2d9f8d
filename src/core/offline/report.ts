import type { Disk, Member, NodeId } from '../../common/base/index.ts';
import { PAGES_NAME, RECOVERY_ADVICE, REPLACEMENT_ADVICE } from '../../common/cluster/index.ts';
import {
  type ExaminedFile,
  examineSegments,
  examineSnapshots,
  findCheckpoint,
  type LoadedDirectory,
  loadClusterName,
  loadRecovery,
  loadStarts,
  sortListing,
} from '../log/index.ts';
import { isIntact } from './base-states.ts';
import type { ScratchSpace } from './overlay.ts';
import {
  type DirectoryContent,
  type MissingEntries,
  missingText,
  readDirectory,
} from './read-directory.ts';

/** The node that owns a data directory, as found in files other than the log. */
export interface DirectoryOwner {
  readonly id: NodeId;
  readonly address: string;
  /** True if the node is expected to have no log, because it has not joined yet or is a spare. */
  readonly isWaiting: boolean;
}

/** Everything that can be known of a data directory without starting a node. */
export interface DirectoryReport {
  readonly directory: string;
  readonly ok: boolean;
  /** Whether snapshot and log cannot be read to their end, so that no node can start here. */
  readonly isDamaged: boolean;
  /** The entries that a dump or a recovery would lack; undefined = none are known to be missing. */
  readonly missing: MissingEntries | undefined;
  /** Why a dump or a recovery may be inconsistent. It is also among the `notes`. */
  readonly doubt: string | undefined;
  readonly owner: DirectoryOwner | undefined;
  /** Name of the cluster, 32 hexadecimal digits; '' = unknown. */
  readonly cluster: string;
  readonly term: number;
  /** The node that this one voted for in `term`; 0n = none. */
  readonly vote: NodeId;
  /** The log's first index, last index and last term. For a damaged log, they describe the readable part. */
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** Highest log index that is known to be committed. */
  readonly committed: number;
  /** Log index up to which the page file is current; 0 = a starting node would load the snapshot instead. */
  readonly checkpointIndex: number;
  readonly segments: readonly ExaminedFile[];
  readonly snapshots: readonly ExaminedFile[];
  readonly members: readonly Member[];
  readonly databases: readonly { readonly name: string; readonly pages: number }[];
  /** Problems, each with advice on how to fix it. */
  readonly problems: readonly string[];
  /** Unusual facts that need no action. */
  readonly notes: readonly string[];
}

const EMPTY =
  'this is not the data directory of a node. Pass the directory that the node was started with (--dir)';
const LOST = 'the log of this node is missing';
const INTERRUPTED =
  'a recovery was interrupted just before it finished. To complete it, start the node or run quorate recover again';
const PAGES_DAMAGED = `${PAGES_NAME} does not match its checkpoint, so a node has to rebuild it from the snapshot and the log`;
const REMOVED =
  'this node was removed from its cluster and serves no clients. ' +
  'To add it again, rename its data directory and start it with --join and the addresses of the members';

/** Reads everything and checks all checksums, without changing or locking anything. Throws DISK_FAILED, DiskError. */
export async function inspectDirectory(
  disk: Disk,
  owner: DirectoryOwner | undefined,
  scratch?: ScratchSpace,
): Promise<DirectoryReport> {
  const content = await readDirectory(disk, { id: owner?.id, scratch, sizesOnly: true });
  const listing = sortListing(await disk.list());
  const { loaded, damage, missing, doubt, members, lastIndex, sources } = content;
  const isDamaged = loaded === undefined || lastIndex < loaded.lastIndex;
  const verified = damage === undefined ? loaded : undefined;
  const snapshots = await examineSnapshots(disk, listing, verified?.snapshot?.file.name);
  const segments =
    verified === undefined
      ? await examineSegments(disk, listing, listing.snapshots.at(-1)?.index ?? 0)
      : intactSegments(verified);
  const problems = damage === undefined ? [] : [damage.message];
  if (!isDamaged) problems.push(...(await problemsOf(disk, loaded, owner, members)));
  for (const { name, problem } of snapshots) {
    const isNew = problem !== undefined && !problems.some((each) => each.includes(name));
    if (isNew)
      problems.push(
        isDamaged ? problem : `${problem} The node can still start without this snapshot`,
      );
  }
  if (damage !== undefined || missing !== undefined) problems.push(outcomeOf(content));
  const notes = [...(loaded?.notes ?? [])];
  if (doubt !== undefined) notes.push(doubt);
  if (sources.checkpoint !== undefined && !(await isIntact(sources.checkpoint)))
    notes.push(PAGES_DAMAGED);
  return {
    directory: disk.path,
    ok: problems.length === 0,
    isDamaged,
    missing,
    doubt,
    owner,
    cluster: await loadClusterName(disk),
    term: loaded?.term ?? 0,
    vote: loaded?.vote ?? 0n,
    firstIndex: loaded?.firstIndex ?? segments[0]?.first ?? 0,
    lastIndex,
    lastTerm: content.lastTerm,
    committed: content.committed,
    checkpointIndex: isDamaged ? 0 : await findCheckpoint(disk),
    segments,
    snapshots,
    members,
    databases: content.databases.map(({ name, pages }) => ({ name, pages })),
    problems,
    notes,
  };
}

function outcomeOf({ missing, lastIndex }: DirectoryContent): string {
  if (missing === undefined)
    return `no data is lost: quorate dump and quorate recover can read everything up to the end of the log, entry ${lastIndex}`;
  return `this directory has lost ${missingText(missing)}. With --until-damage, quorate dump and quorate recover keep all data up to entry ${lastIndex}`;
}

function intactSegments(loaded: LoadedDirectory): ExaminedFile[] {
  const names = new Map(loaded.cleanup.close.map(({ name, closed }) => [closed.name, name]));
  return loaded.closed.map(({ name, first, last, sizeBytes }) => ({
    name: names.get(name) ?? name,
    first,
    last,
    sizeBytes,
    problem: undefined,
  }));
}

async function problemsOf(
  disk: Disk,
  loaded: LoadedDirectory,
  owner: DirectoryOwner | undefined,
  members: readonly Member[],
): Promise<string[]> {
  if (owner === undefined && loaded.lastIndex === 0 && loaded.term === 0) return [EMPTY];
  const problems: string[] = [];
  if (loaded.quarantineReason !== undefined) {
    problems.push(
      `part of the log may be lost (${loaded.quarantineReason}), ` +
        'so a node that starts with this directory is quarantined: it neither votes nor acknowledges writes. ' +
        `${RECOVERY_ADVICE}`,
    );
  }
  const recoveryIndex = await loadRecovery(disk);
  if (recoveryIndex > 0 && recoveryIndex === loaded.snapshot?.index) return [INTERRUPTED];
  if (owner === undefined) return problems;
  if (loaded.lastIndex === 0) {
    if (!owner.isWaiting) problems.push(`${LOST}. ${REPLACEMENT_ADVICE}`);
  } else if (!members.some(({ id }) => id === owner.id)) problems.push(REMOVED);
  const contradictedBy = (await loadStarts(disk, owner.id))?.contradictedBy ?? 0n;
  if (contradictedBy !== 0n) {
    problems.push(
      `according to member ${contradictedBy}, this data directory is out of date: either it is an old copy, ` +
        'or the cluster was recovered or restored without this node. ' +
        'Start this node while the other members are running. Its log output then says which case applies and what to do',
    );
  }
  return problems;
}
