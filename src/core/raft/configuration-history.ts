import {
  assert,
  type Configuration,
  type LogIndex,
  type Member,
  type NodeId,
} from '../../common/base/index.ts';

interface IndexedConfiguration {
  readonly index: LogIndex;
  readonly configuration: Configuration;
}

export function hasQuorum(voters: readonly NodeId[], has: (id: NodeId) => boolean): boolean {
  let count = 0;
  for (const id of voters) if (has(id)) count++;
  return count * 2 > voters.length;
}

/**
 * Tracks the cluster's configurations: the current one, older ones that a truncation may restore, and committed ones
 * that a snapshot may need. A configuration takes effect as soon as its entry is in the log (thesis §4.1). Invariant:
 * `#known` is sorted by log index, and only its first configuration is committed.
 */
export class ConfigurationHistory {
  #known: IndexedConfiguration[] = [];
  /** Committed configurations that others have replaced since the last snapshot. */
  #replaced: IndexedConfiguration[] = [];
  /** Ids of the voters in the current configuration. Only this class may change `voters` and `committed`. */
  voters: readonly NodeId[] = [];
  committed = true;
  #members = new Map<NodeId, Member>();

  constructor(index: LogIndex, configuration: Configuration) {
    this.reset(index, configuration);
  }

  #refresh(): void {
    const { members } = this.current;
    this.voters = members.filter((member) => member.role === 'voter').map((member) => member.id);
    this.#members = new Map(members.map((member) => [member.id, member]));
  }

  get current(): Configuration {
    return this.#known[this.#known.length - 1].configuration;
  }

  get index(): LogIndex {
    return this.#known[this.#known.length - 1].index;
  }

  /** Index of the newest committed configuration. Every later leader has that entry. */
  get committedIndex(): LogIndex {
    return this.#known[0].index;
  }

  /** Returns the configuration that was in force at a committed index; undefined if it is no longer remembered. */
  at(index: LogIndex): IndexedConfiguration | undefined {
    return [...this.#replaced, ...this.#known].findLast((known) => known.index <= index);
  }

  forgetBefore(index: LogIndex): void {
    const oldest = this.at(index)?.index ?? 0;
    this.#replaced = this.#replaced.filter((known) => known.index >= oldest);
  }

  member(id: NodeId): Member | undefined {
    return this.#members.get(id);
  }

  isMember(id: NodeId): boolean {
    return this.#members.has(id);
  }

  isVoter(id: NodeId): boolean {
    return this.#members.get(id)?.role === 'voter';
  }

  /**
   * Whether a node may stand for election: a voter, or one whose demotion or removal is not committed yet. Such a node
   * may have the only log that can win an election (thesis §4.2.2).
   */
  mayBeCandidate(id: NodeId): boolean {
    const members = this.#known.flatMap(({ configuration }) => configuration.members);
    return members.some((member) => member.id === id && member.role === 'voter');
  }

  isOnlyVoter(id: NodeId): boolean {
    return this.voters.length === 1 && this.voters[0] === id;
  }

  append(index: LogIndex, configuration: Configuration): void {
    assert(
      index > this.index,
      () => `the configuration at index ${index} is not newer than the one at ${this.index}`,
    );
    this.#known.push({ index, configuration });
    this.committed = false;
    this.#refresh();
  }

  /** Called when the log is truncated from index `from` on. Returns whether that changed the current configuration. */
  truncate(from: LogIndex): boolean {
    if (this.index < from) return false;
    this.#known = this.#known.filter(({ index }) => index < from);
    assert(this.#known.length > 0, 'a committed configuration must not be truncated');
    this.committed = this.#known.length === 1;
    this.#refresh();
    return true;
  }

  /** Records a new commit index. Returns whether the current configuration is now committed. */
  commit(commit: LogIndex): boolean {
    const count = this.#known.findLastIndex(({ index }) => index <= commit);
    if (count > 0) this.#replaced.push(...this.#known.splice(0, count));
    this.committed = this.#known.length === 1;
    return this.committed;
  }

  reset(index: LogIndex, configuration: Configuration): void {
    this.#known = [{ index, configuration }];
    this.#replaced = [];
    this.committed = true;
    this.#refresh();
  }
}
