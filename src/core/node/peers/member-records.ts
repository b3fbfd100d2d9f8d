import { type LogIndex, logIndex, type NodeId, TaskQueue } from '../../../common/base/index.ts';
import type { WhoResponse } from '../../../common/wire/index.ts';
import { type KnownNode, storeMembers } from '../../log/index.ts';
import type { NodeContext } from '../context.ts';

/**
 * What this node stores on disk about each other member: supported features, number of starts, and last acknowledged
 * entry. These reveal a member that runs on an old copy of its directory. Written in the background (M19).
 */
export class MemberRecords {
  readonly #node: NodeContext;
  readonly #remembered: Map<NodeId, KnownNode>;
  readonly #writes = new TaskQueue();
  /** True if some acknowledgements have not been written to the file yet. */
  #isDirty = false;
  #stopped = false;

  constructor(node: NodeContext, remembered: Map<NodeId, KnownNode>) {
    this.#node = node;
    this.#remembered = remembered;
  }

  recordOf(id: NodeId): KnownNode | undefined {
    return this.#remembered.get(id);
  }

  /** Records a member's number of starts and its features. Ignores a lower number, which indicates an old directory. */
  recordStart({ id, start, abilities }: Pick<WhoResponse, 'id' | 'start' | 'abilities'>): void {
    if (start === undefined) return;
    const known = this.#remembered.get(id);
    if (known?.start.birth !== start.birth) {
      this.#remembered.set(id, { start, acknowledged: logIndex(0), abilities });
    } else {
      const isNewer = start.starts > known.start.starts;
      if (start.starts < known.start.starts || (!isNewer && abilities === known.abilities)) return;
      // Only a higher start count replaces the record: a backup of the member's directory may report the same count.
      this.#remembered.set(id, { ...known, start: isNewer ? start : known.start, abilities });
    }
    this.#write(true);
  }

  /** Forgets which features a member supports. Called when it stops answering, as it may now run C dqlite. */
  forgetAbilities(id: NodeId): void {
    const known = this.#remembered.get(id);
    if (known === undefined || known.abilities === 0n) return;
    this.#remembered.set(id, { ...known, abilities: 0n });
    this.#write(true);
  }

  /** Drops the record of a member that now runs C dqlite, which does not count how often it was started. */
  forget(id: NodeId): void {
    if (this.#remembered.delete(id)) this.#write(true);
  }

  acknowledged(id: NodeId, index: LogIndex): void {
    const known = this.#remembered.get(id);
    if (known === undefined || index <= known.acknowledged) return;
    this.#remembered.set(id, { ...known, acknowledged: index });
    this.#isDirty = true;
  }

  /** Records what the members have acknowledged to this leader so far. */
  refresh(): void {
    const { commit, followers } = this.#node.raft;
    for (const { id, match } of followers) this.acknowledged(id, match < commit ? match : commit);
  }

  /** Forgets former members, whose acknowledgements no longer matter. Call this once a configuration is committed. */
  forgetRemoved(): void {
    const gone = [...this.#remembered.keys()].filter((id) => !this.#node.isMember(id));
    for (const id of gone) this.#remembered.delete(id);
    if (gone.length > 0) this.#write(true);
  }

  /** Writes new acknowledgements, without a sync. Call this now and then, and when leadership ends. */
  flush(): void {
    if (this.#isDirty) this.#write(false);
  }

  /** Resolves when nothing is being written any more. */
  async stop(): Promise<void> {
    this.flush();
    this.#stopped = true;
    await this.#writes.settled;
  }

  #write(durable: boolean): void {
    if (this.#stopped) return;
    this.#isDirty = false;
    this.#writes
      .run(() => storeMembers(this.#node.options.disk, this.#remembered, durable))
      .catch((error: unknown) => this.#node.fatal(error));
  }
}
