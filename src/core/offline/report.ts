import {
  type Disk,
  type Member,
  type NodeId,
  RECOVERY_ADVICE,
  REPLACEMENT_ADVICE,
} from '../../common/base/index.ts';
import {
  type ExaminedFile,
  examineSegments,
  examineSnapshots,
  findCheckpoint,
  loadClusterName,
  loadRecovery,
  loadStarts,
  sortListing,
} from '../log/index.ts';
import { type DirectoryContent, readDirectory } from './read-directory.ts';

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
const REMOVED =
  'this node was removed from its cluster and serves no clients. ' +
  'To add it again, rename its data directory and start it with --join and the addresses of the members';

/** Reads everything and checks all checksums, without changing or locking anything. Throws DISK_FAILED, DiskError. */
export async function inspectDirectory(
  disk: Disk,
  owner: DirectoryOwner | undefined,
): Promise<DirectoryReport> {
  const content = await readDirectory(disk, owner?.id);
  const listing = sortListing(await disk.list());
  const { replay } = content;
  const isDamaged = 'damage' in content;
  const loaded = isDamaged ? undefined : content.loaded;
  const snapshots = await examineSnapshots(disk, listing, loaded?.snapshot?.file.name);
  const segments = isDamaged
    ? await examineSegments(disk, listing, replay.snapshot?.index ?? 0)
    : intactSegments(content);
  const members = replay.configurations.at(-1)?.members ?? [];
  const problems = isDamaged
    ? [content.damage.message]
    : await problemsOf(disk, content, owner, members);
  for (const { name, problem } of snapshots) {
    const isNew = problem !== undefined && !problems.some((each) => each.includes(name));
    if (isNew) problems.push(`${problem} A newer snapshot is intact, so the node can still start`);
  }
  return {
    directory: disk.path,
    ok: problems.length === 0,
    isDamaged,
    owner,
    cluster: await loadClusterName(disk),
    term: loaded?.term ?? 0,
    vote: loaded?.vote ?? 0n,
    firstIndex: loaded?.firstIndex ?? segments[0]?.first ?? 0,
    lastIndex: loaded?.lastIndex ?? replay.applied,
    lastTerm: loaded?.lastTerm ?? 0,
    committed: isDamaged
      ? Math.min(replay.snapshot?.index ?? 0, replay.applied)
      : content.committed,
    checkpointIndex: isDamaged ? 0 : await findCheckpoint(disk),
    segments,
    snapshots,
    members,
    databases: replay.databases.map(({ name, pages }) => ({ name, pages })),
    problems,
    notes: loaded?.notes ?? [],
  };
}

function intactSegments({ loaded }: DirectoryContent): ExaminedFile[] {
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
  { loaded }: DirectoryContent,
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
