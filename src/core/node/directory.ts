import {
  type Configuration,
  type Disk,
  type Member,
  messageOf,
  must,
  type NodeId,
  type Port,
  QuorateError,
  settingNamed,
} from '../../common/base/index.ts';
import { decodeConfiguration } from '../../common/cluster/index.ts';
import type { WorkTracker } from '../../common/metrics/index.ts';
import { requireKnownCommand } from '../../common/wire/index.ts';
import { findLog, forgetNode, type LoadedDirectory, type Recovered } from '../log/index.ts';
import type { FromMachine, ToMachine } from '../machine/index.ts';
import type { Hold } from './bootstrap/next-step.ts';
import { MachineCalls } from './machine-calls.ts';
import { FIRST_RESTORED_INDEX } from './restored-directory.ts';
import { SnapshotRestore } from './snapshots/restore.ts';

/** Only a bootstrapping node writes a configuration at this index, with itself as the only member. */
const BOOTSTRAP_INDEX = 1;

export interface DirectoryFacts {
  /** True if the directory has entries, a snapshot, or at least a term. */
  readonly hasLog: boolean;
  /** True if the directory has log entries or a snapshot. A term stored after a vote request does not count. */
  readonly hasEntries: boolean;
  readonly members: readonly Member[];
  /** True if the members never changed since the cluster was bootstrapped, so that it has only its first node. */
  readonly hasInitialMembers: boolean;
  /** True if the cluster has come from a restore or a recovery, however long ago. */
  readonly isRestored: boolean;
  /** True if the node comes from a restore, and has never led. */
  readonly isNewlyRestored: boolean;
  /** True if `quorate recover` has left this node as the only member, and none has been added since. */
  readonly isRecovered: boolean;
}

/** A data directory that was read but not changed. Its snapshot is already being loaded for `Node.start`. */
export class FoundDirectory {
  readonly calls: MachineCalls;
  readonly restore: SnapshotRestore;
  readonly #disk: Disk;
  /** The log as it was read; undefined if the directory has changed since and must be read again. */
  log: LoadedDirectory | undefined;

  private constructor(disk: Disk, machine: Port<ToMachine, FromMachine>, tracker: WorkTracker) {
    this.#disk = disk;
    this.calls = new MachineCalls(machine);
    this.restore = new SnapshotRestore(this.calls, 'loading the databases', tracker);
  }

  /** Reads a directory, which must stay locked until `Node.start`. Throws like `findLog`, and FORMAT_UNSUPPORTED. */
  static async read(
    disk: Disk,
    machine: Port<ToMachine, FromMachine>,
    tracker: WorkTracker,
  ): Promise<FoundDirectory> {
    const found = new FoundDirectory(disk, machine, tracker);
    found.log = await findLog(disk, found.restore);
    requireReadable(disk, found.log);
    return found;
  }

  facts(): DirectoryFacts {
    return factsOf(must(this.log, 'the data directory has not been read yet'));
  }

  /** Call this before a directory that lost its log gets a new node id. Erases what was recorded under the old id. */
  async forget(): Promise<void> {
    await forgetNode(this.#disk);
    this.log = undefined;
  }
}

function factsOf(recovered: Recovered): DirectoryFacts {
  const { members, changedAt } = newestConfiguration(recovered);
  const isRestored = recovered.lastIndex >= FIRST_RESTORED_INDEX;
  // After `quorate recover`, the initial configuration is the one in the snapshot.
  const isRecovered = isRestored && changedAt === recovered.snapshot?.index && members.length === 1;
  return {
    hasEntries: recovered.lastIndex > 0,
    hasLog: recovered.lastIndex > 0 || recovered.term > 0,
    members,
    hasInitialMembers: changedAt === BOOTSTRAP_INDEX || isRecovered,
    isRestored,
    // A restore leaves term 1, and the first election raises it.
    isNewlyRestored: isRestored && recovered.term <= 1,
    isRecovered,
  };
}

/** Returns why node `id` must ask whether its peers have another cluster (M27); undefined = it has had other members. */
export function holdOf(recovered: Recovered, id: NodeId): Hold | undefined {
  const { hasInitialMembers, members, isNewlyRestored } = factsOf(recovered);
  if (!hasInitialMembers || members[0]?.id !== id) return undefined;
  return isNewlyRestored ? 'restored' : 'alone';
}

/** Refuses a log with unknown commands now. Otherwise the node would stop once it learns that they are committed. */
function requireReadable({ path }: Disk, { entries, firstIndex, state }: Recovered): void {
  const applied = (state?.index ?? 0) - firstIndex + 1;
  try {
    for (const { type, data } of entries.slice(Math.max(0, applied))) {
      // Skip commands whose data was left on disk: the log loader has already checked those.
      if (type === 'command' && data.length > 0) requireKnownCommand(data);
    }
  } catch (cause) {
    const reason = messageOf(cause);
    throw new QuorateError(
      'FORMAT_UNSUPPORTED',
      `the log in ${path} cannot be read: ${reason}. Nothing was changed. ` +
        'Start the node with the release that wrote the log, ' +
        `or rename the data directory and start this release with ${settingNamed('--join', 'join')}`,
      { cause },
    );
  }
}

/** Returns the newest members in a log, and the index of their configuration. */
export function newestConfiguration(recovered: Recovered): {
  readonly members: readonly Member[];
  readonly changedAt: number;
} {
  let configuration: Configuration | undefined = recovered.state?.configuration;
  let changedAt: number = recovered.state?.configurationIndex ?? 0;
  for (const [i, entry] of recovered.entries.entries()) {
    if (entry.type !== 'configuration') continue;
    configuration = decodeConfiguration(entry.data);
    changedAt = recovered.firstIndex + i;
  }
  return { members: configuration?.members ?? [], changedAt };
}
