import { type Disk, type NodeId, QuorateError } from '../../common/base/index.ts';
import { findLog, type KnownNode, type LoadedDirectory, loadMembers } from '../log/index.ts';
import { Replay } from './replay.ts';

/** The content of a directory, as a node that starts there would find it. */
export interface DirectoryContent {
  readonly loaded: LoadedDirectory;
  readonly replay: Replay;
  /** Highest log index that is known to be committed. */
  readonly committed: number;
}

/** What could be read of a directory, up to the damage in its log. */
export interface DamagedContent {
  readonly damage: QuorateError;
  readonly replay: Replay;
}

/**
 * Reads a directory without changing it. `id` is the node that owns it; entries after `end` are not applied. Throws
 * like `findLog`, except that damage is returned as `DamagedContent`.
 */
export async function readDirectory(
  disk: Disk,
  id: NodeId | undefined,
  end?: number,
): Promise<DirectoryContent | DamagedContent> {
  const replay = new Replay(end);
  try {
    const loaded = await findLog(disk, replay);
    const known = [...(await loadMembers(disk)).values()];
    return { loaded, replay, committed: lastCommitted(id, loaded, replay, known) };
  } catch (error) {
    if (error instanceof QuorateError && DAMAGE.has(error.code)) return { damage: error, replay };
    throw error;
  }
}

/**
 * Returns the highest index known to be committed. The stored commit index may lag, so this also uses that snapshots
 * hold only committed entries, a configuration proves the previous one committed (CFG), and a sole voter commits alone.
 */
function lastCommitted(
  id: NodeId | undefined,
  { lastIndex, committed }: LoadedDirectory,
  { configurations, snapshot }: Replay,
  known: readonly KnownNode[],
): number {
  const members = configurations.at(-1)?.members ?? [];
  const voters = members.filter(({ role }) => role === 'voter');
  const isOwn = id === undefined ? members.length === 1 : voters[0]?.id === id;
  if (voters.length === 1 && isOwn) return lastIndex;
  const acknowledged = known.map((member) => member.acknowledged);
  return Math.max(
    Math.min(snapshot?.index ?? 0, lastIndex),
    configurations.at(-2)?.index ?? 0,
    committed,
    ...acknowledged.filter((index) => index <= lastIndex),
  );
}

const DAMAGE: ReadonlySet<string> = new Set(['LOG_DAMAGED', 'FORMAT_UNSUPPORTED', 'MALFORMED']);
