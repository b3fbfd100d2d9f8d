import {
  failure,
  IdTable,
  type NodeId,
  QuorateError,
  type RequestFailure,
} from '../../common/base/index.ts';
import type { ChangeError, MembershipChange } from '../raft/index.ts';
import type { NodeContext } from './context.ts';
import type { LeaderHint } from './contract.ts';

/** After a request to transfer leadership, open transactions may go on for this long, in ms. */
const TRANSFER_GRACE_MS = 100;

const RETRYABLE = { retryable: true };

/** Errors of membership changes and leadership transfers, with the codes and texts of client-protocol.md §10.3. */
const ERRORS: Readonly<Record<ChangeError, RequestFailure>> = {
  'not-leader': failure('NOT_LEADER', 'server is not the leader', RETRYABLE),
  'leadership-lost': failure('LEADERSHIP_LOST', 'server has lost leadership', {
    outcome: 'unknown',
  }),
  'cannot-change': failure(
    'CHANGE_IN_PROGRESS',
    'a configuration change is already in progress',
    RETRYABLE,
  ),
  'bad-id': failure('MEMBER_NOT_FOUND', 'server ID is not valid'),
  'not-found': failure('MEMBER_NOT_FOUND', 'Resource not found'),
  'bad-role': failure('BAD_ROLE', 'server role is not valid'),
  'last-voter': failure('LAST_VOTER', 'no voter would be left'),
  'no-majority': failure(
    'NO_MAJORITY',
    'a majority of the voters that would be left does not answer: start them, or first remove those that are gone',
    RETRYABLE,
  ),
  'bad-address': failure('ADDRESS_TOO_LONG', 'server address is too long'),
  'too-many-members': failure('TOO_MANY_MEMBERS', 'the cluster has as many members as it can have'),
  'duplicate-id': failure('DUPLICATE_ID', 'server ID already in use'),
  'duplicate-address': failure('DUPLICATE_ADDRESS', 'server address already in use'),
  'no-connection': failure('NO_CONNECTION', 'no connection to remote server available', RETRYABLE),
  'transfer-failed': failure('TRANSFER_FAILED', 'leadership transfer failed', RETRYABLE),
};

export function changeError(error: ChangeError, leader: string | undefined): QuorateError {
  const { code, message, retryable, outcome } = ERRORS[error];
  return new QuorateError(code, message, { retryable, leader, outcome });
}

interface ChangingNode extends NodeContext {
  readonly epochs: { readonly isActive: boolean };
  readonly succession: { choose(): Promise<NodeId | undefined> };
  readonly otherMembers: { isKnown(id: NodeId): boolean; ask(address: string): Promise<unknown> };
  readonly leaderHint: LeaderHint | undefined;
}

/** Membership changes and transfers of leadership, as promises that settle when the Raft core reports the result. */
export class PendingChanges {
  readonly #node: ChangingNode;
  readonly #pending = new IdTable<{ resolve(): void; reject(error: QuorateError): void }>();
  /** True for the whole of `transfer`, including the wait for open transactions. */
  #isHandingOver = false;
  /** True only while the Raft core transfers leadership, after open transactions have ended. */
  isTransferring = false;

  constructor(node: ChangingNode) {
    this.#node = node;
  }

  async change(change: MembershipChange): Promise<void> {
    const { consensus, otherMembers } = this.#node;
    await this.#run((tag) => consensus.step({ kind: 'change', change, tag }));
    // Whoever has added a C node can rely on the restrictions that protect it.
    if ('address' in change && !otherMembers.isKnown(change.id))
      await otherMembers.ask(change.address);
  }

  /** Ends open transactions, replicates everything, and makes `target` the leader; 0n = a healthy voter (S1). */
  async transfer(target: NodeId, graceMs = TRANSFER_GRACE_MS): Promise<void> {
    if (!this.#node.isLeader) throw changeError('not-leader', this.#node.leader?.address);
    if (this.#isHandingOver) throw changeError('cannot-change', undefined);
    this.#isHandingOver = true;
    await this.#transfer(target, graceMs).finally(() => {
      this.#isHandingOver = false;
    });
  }

  async #transfer(target: NodeId, graceMs: number): Promise<void> {
    const { calls, epochs, succession } = this.#node;
    // If no voter is healthy, Raft tries the one that has the most of the log.
    const successor = target === 0n ? ((await succession.choose()) ?? 0n) : target;
    if (!this.#node.isLeader) throw changeError('not-leader', this.#node.leader?.address);
    const id = calls.nextId();
    const isDrained = epochs.isActive;
    // Have the SQL thread end all transactions and propose their changes. It begins no new one until `resume`.
    if (isDrained) await calls.ask('drained', { kind: 'drain', id, graceMs });
    try {
      await this.transferAtOnce(successor);
    } finally {
      if (isDrained) calls.post({ kind: 'resume', id });
    }
  }

  /** Makes `target` the leader without waiting for the SQL thread, whose transactions end as in an election. */
  async transferAtOnce(target: NodeId): Promise<void> {
    const { consensus } = this.#node;
    if (this.isTransferring) throw changeError('cannot-change', undefined);
    this.isTransferring = true;
    try {
      await this.#run((tag) => consensus.step({ kind: 'transfer', target, tag }));
    } finally {
      this.isTransferring = false;
      // Announce the leader again: during the transfer listeners were told there is none, and it may have failed.
      this.#node.emit({ kind: 'leader', leader: this.#node.leaderHint });
    }
  }

  /** Starts a Raft operation under a new id, the tag. The promise settles when `finish` reports that tag's result. */
  #run(begin: (tag: number) => void): Promise<void> {
    return new Promise((resolve, reject) => begin(this.#pending.add({ resolve, reject })));
  }

  finish(tag: number, error: ChangeError | undefined): void {
    const pending = this.#pending.take(tag);
    if (error === undefined) pending?.resolve();
    else pending?.reject(changeError(error, this.#node.leader?.address));
  }

  abandon(): void {
    const error = new QuorateError('NODE_STOPPED', 'the node is stopping', { outcome: 'unknown' });
    for (const { reject } of this.#pending.values()) reject(error);
    this.#pending.clear();
  }
}
