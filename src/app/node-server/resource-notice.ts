import { type Clock, type Logger, Notice, type Timer } from '../../common/base/index.ts';
import type { NodeProfile, NodeReport } from '../../common/metrics/index.ts';
import { type DiskSpace, residentBytes } from '../../common/platform/index.ts';
import type { Node } from '../../core/node/index.ts';
import { resourceWarnings } from '../../health/index.ts';

const EVERY_MS = 10_000;
const DAY_MS = 86_400_000;
/** Free space at which a full disk counts as usable again: enough for two more segment files of the Raft log. */
const USABLE_BYTES = 2 ** 24;

type Watched = Pick<Node, 'on' | 'profile' | 'report' | 'status'>;

/**
 * Periodically publishes this node's free disk space to the members, and logs problems that will stop the node: a full
 * disk at once, others once a day. `measureDisk` measures the data directory's disk. Returns a function that stops this.
 */
export function watchResources(
  measureDisk: () => Promise<DiskSpace>,
  node: Watched,
  clock: Clock,
  log: Logger,
): () => void {
  const upcoming = new Notice(clock, log, DAY_MS);
  const full = new Notice(clock, log);
  const logFull = (): void => {
    full.log('the disk is full: this node cannot store writes until you free some space');
  };
  node.on((event) => {
    if (event.kind === 'disk' && event.state === 'full') logFull();
  });
  let timer: Timer | undefined;
  let isStopped = false;
  /** Checks the disk, then schedules the next check. Overlapping checks of a hanging disk would block all file I/O. */
  const check = async (): Promise<void> => {
    const disk = await measureDisk().catch(() => undefined);
    // Ignore errors: a node that is stopping or has failed cannot report the size of its data.
    const data = await node.report().then(dataOf, () => undefined);
    if (isStopped) return;
    if (disk !== undefined && node.profile !== undefined) {
      node.profile = { ...node.profile, ...disk, residentBytes: residentBytes(), ...data };
    }
    const status = node.status();
    const { freeBytes = 0 } = status.profile ?? {};
    if (status.diskFull) logFull();
    // A cleared `diskFull` is not enough: a small write such as a vote clears it while log writes would still fail.
    else if (freeBytes >= USABLE_BYTES)
      full.resolved('the disk has free space again: this node has resumed storing writes');
    for (const { level, text, amount } of resourceWarnings(status)) {
      upcoming.log(`this node ${text}`, amount === undefined ? undefined : { amount }, level);
    }
    timer = clock.after(EVERY_MS, () => void check());
  };
  void check();
  return () => {
    isStopped = true;
    timer?.cancel();
  };
}

/** Returns the total size of the databases, and how much of it is in memory (never more than that total). */
function dataOf({ databases, memory }: NodeReport): Partial<NodeProfile> {
  const dataBytes = databases.reduce((sum, { bytes }) => sum + bytes, 0);
  const used = memory.pageBytes - memory.pageBytesFree;
  return { dataBytes, dataBytesInMemory: Math.min(dataBytes, used) };
}
