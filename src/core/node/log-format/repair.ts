import {
  type LogIndex,
  type NodeId,
  QuorateError,
  type Timer,
} from '../../../common/base/index.ts';
import { READS_FORMAT_2 } from '../../../common/wire/index.ts';
import type { NodeContext } from '../context.ts';
import { noticeMessage } from '../peers/notices.ts';
import type { OtherMembers } from '../peers/other-members.ts';
import type { Transport } from '../peers/transport.ts';

const ASK_MS = 1_000;

const REPAIRING =
  "this node's replica differs from the one on which a log entry was made. The node applies no more entries " +
  "until the leader has sent it a snapshot. If this happens again, check this host's memory and disk";
const NO_OTHER_VOTER =
  'No other voter can repair this replica. Save the data with quorate dump --until-damage, or restore a backup';

interface RepairedNode extends NodeContext {
  readonly otherMembers: OtherMembers;
  readonly transport: Transport;
  readonly changes: { transferAtOnce(target: NodeId): Promise<void> };
}

/**
 * Gets the leader's snapshot for a replica that a delta does not fit (M33). The node's log is intact, so it goes on
 * voting and storing entries: the leader may need that to commit the entries that the snapshot waits for.
 */
export class ReplicaRepair {
  readonly #node: RepairedNode;
  #timer: Timer | undefined;

  constructor(node: RepairedNode) {
    this.#node = node;
  }

  /** Called when the state machine has stopped before the entry at `index`. */
  begin(index: LogIndex, reason: string): void {
    this.stop();
    this.#node.consensus.step({ kind: 'diverged', index });
    this.#timer = this.#node.options.clock.after(0, () => this.#ask(reason));
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #ask(reason: string): void {
    const { raft, leader, notice, changes, otherMembers, transport, options } = this.#node;
    const index = raft.divergedAt;
    if (index === undefined || this.#node.stopping) return;
    if (raft.isOnlyVoter) {
      const message = `${reason} (entry ${index}). ${NO_OTHER_VOTER}`;
      this.#node.fatal(new QuorateError('LOG_DAMAGED', message));
      return;
    }
    this.#timer = options.clock.after(ASK_MS, () => this.#ask(reason));
    notice.log(REPAIRING, { reason, index }, 'error');
    // This node may have to win an election, if only it has the newest entries. It cannot serve, so it hands over.
    if (raft.role === 'leader') changes.transferAtOnce(0n).catch(() => undefined);
    else if (leader !== undefined && otherMembers.can(leader.id, READS_FORMAT_2)) {
      if (raft.installation !== undefined) return;
      const value = Math.max(index, this.#node.log.snapshot?.index ?? 0);
      const message = noticeMessage(raft.term, { kind: 'needs-snapshot', value });
      transport.send([{ to: leader.id, address: leader.address, message }]);
    }
  }
}
