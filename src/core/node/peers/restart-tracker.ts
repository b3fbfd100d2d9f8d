import { type LogIndex, type NodeId, randomId, TaskQueue } from '../../../common/base/index.ts';
import type { Remembered, StartRecord } from '../../../common/wire/index.ts';
import { loadAnyStarts, type StartHistory, storeStarts } from '../../log/index.ts';
import type { VoteRestriction } from '../../raft/index.ts';
import type { NodeContext } from '../context.ts';

type StartingNode = Pick<NodeContext['options'], 'disk' | 'id' | 'random'>;

const NO_RESTRICTION = { term: 0, lastTerm: 0, lastIndex: 0 } as VoteRestriction;

/** This node's stored history of starts. Comparing it with peers' records reveals an old copy of the directory. */
export class RestartTracker {
  readonly #node: StartingNode;
  #history: StartHistory;
  /** Whether this start is recorded on disk. Peers must not learn of an unrecorded start, which a restart forgets. */
  #isStored: boolean;
  readonly #writes = new TaskQueue();

  private constructor(node: StartingNode, history: StartHistory, isStored: boolean) {
    this.#node = node;
    this.#history = history;
    this.#isStored = isStored;
  }

  /**
   * Records on disk that this node has started. Marks a directory copied from another member as outdated, since it
   * lacks this node's votes and acknowledgements, unless there is no other voter (`isAlone`). Throws DISK_FAILED.
   */
  static async begin(node: StartingNode, isAlone: boolean): Promise<RestartTracker> {
    const { disk, id, random } = node;
    const stored = await loadAnyStarts(disk);
    const own = stored?.owner === id ? stored : undefined;
    const before: StartHistory = own ?? {
      birth: randomId(random),
      starts: 0,
      marks: [],
      contradictedBy: isAlone ? 0n : (stored?.owner ?? 0n),
      waivedUpTo: 0,
      restriction: NO_RESTRICTION,
    };
    const starts = before.starts + 1;
    const history = { ...before, starts, marks: [...before.marks, randomId(random)] };
    const isStored = await storeStarts(disk, id, history);
    return new RestartTracker(node, isStored ? history : before, isStored);
  }

  /** The record of this start that is sent to peers; undefined = it could not be stored because the disk was full. */
  get record(): StartRecord | undefined {
    const { birth, starts, marks } = this.#history;
    const mark = marks.at(-1);
    return this.#isStored && mark !== undefined ? { birth, starts, mark } : undefined;
  }

  /** Id of the member whose records show that this directory is out of date; 0 = none. */
  get contradictedBy(): NodeId {
    return this.#history.contradictedBy;
  }

  get restriction(): VoteRestriction {
    return this.#history.restriction;
  }

  /** Returns why a member's record of this node shows this directory to be outdated; undefined = it does not (M19). */
  contradiction({ start, acknowledged }: Remembered, lastIndex: LogIndex): string | undefined {
    const { birth, starts, marks, waivedUpTo } = this.#history;
    // The record is of another directory with the same node id, so it says nothing about this directory.
    if (start.birth !== birth) return undefined;
    if (start.starts > starts) {
      return `this node has been started ${start.starts} times, but its directory records only ${starts}`;
    }
    const mark = marks[marks.length - 1 - (starts - start.starts)];
    if (mark !== undefined && mark !== start.mark) {
      return `this node was once started from a different copy of its data directory (start ${start.starts} of ${starts})`;
    }
    if (acknowledged > lastIndex && acknowledged > waivedUpTo) {
      return `this node acknowledged entry ${acknowledged}, but its log ends at entry ${lastIndex}`;
    }
    return undefined;
  }

  /** Stores that a member has shown this directory to be out of date, so that a restart does not forget it. */
  async markOutdated(contradictedBy: NodeId): Promise<void> {
    this.#history = { ...this.#history, contradictedBy };
    await this.#store(this.#history);
  }

  /**
   * Clears the suspicion that this directory is outdated, by recording a new start of this node with a higher number
   * than any that its peers remember. Returns false if the disk is full.
   */
  async recordReadmission(
    remembered: readonly Remembered[],
    restriction: VoteRestriction,
  ): Promise<boolean> {
    const { birth, starts, waivedUpTo } = this.#history;
    const own = remembered.filter(({ start }) => start.birth === birth);
    const history: StartHistory = {
      birth,
      starts: Math.max(starts, ...own.map(({ start }) => start.starts)) + 1,
      marks: [randomId(this.#node.random)],
      contradictedBy: 0n,
      waivedUpTo: Math.max(waivedUpTo, ...own.map(({ acknowledged }) => acknowledged)),
      restriction,
    };
    if (!(await this.#store(history))) return false;
    this.#history = history;
    this.#isStored = true;
    return true;
  }

  #store(history: StartHistory): Promise<boolean> {
    const { disk, id } = this.#node;
    return this.#writes.run(() => storeStarts(disk, id, history));
  }
}
