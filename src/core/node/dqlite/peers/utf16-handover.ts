import { messageOf, type NodeId, type Term } from '../../../../common/base/index.ts';
import type { NodeContext } from '../../context.ts';
import type { OtherMembers } from '../../peers/other-members.ts';

/* Serves C dqlite: its nodes can create databases in UTF-16. */

const UNREADABLE =
  'a database uses the UTF-16 encoding, which Quorate cannot open, so statements on it fail on every Quorate node';

interface LeadingNode extends NodeContext {
  readonly epochs: { readonly isActive: boolean };
  readonly localData: { readonly databases: ReadonlySet<string> };
  readonly otherMembers: OtherMembers;
  readonly changes: { transfer(to: NodeId): Promise<void> };
}

/**
 * Transfers leadership if a database is UTF-16, which C dqlite can write and this SQLite build cannot open. The target
 * is a voter that is a C node, if there is one. Tried once per term (S12).
 */
export class Utf16Handover {
  readonly #node: LeadingNode;
  readonly #unreadable = new Set<string>();
  #triedIn: Term | undefined;

  constructor(node: LeadingNode) {
    this.#node = node;
  }

  unreadable(database: string): void {
    this.#node.options.logger('warn', UNREADABLE, { database });
    this.#unreadable.add(database);
    this.check();
  }

  /** Transfers leadership if needed. Call this when this node becomes leader, or learns more about the members. */
  check(): void {
    if (this.#unreadable.size === 0) return;
    const { isLeader, epochs, raft, members, localData, otherMembers, options } = this.#node;
    if (!isLeader || !epochs.isActive || raft.term === this.#triedIn) return;
    if (![...this.#unreadable].some((name) => localData.databases.has(name))) return;
    const to = members.find(({ id, role }) => role === 'voter' && otherMembers.isC(id))?.id;
    if (to === undefined) return;
    this.#triedIn = raft.term;
    const { logger } = options;
    logger(
      'info',
      'transferring leadership to a C dqlite node, which can open the UTF-16 database',
      { to },
    );
    this.#node.changes.transfer(to).catch((error: unknown) => {
      logger('warn', 'could not transfer leadership to the C dqlite node', {
        to,
        reason: messageOf(error),
      });
    });
  }
}
