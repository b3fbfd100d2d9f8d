import {
  type LogIndex,
  type NodeId,
  QuorateError,
  type Timer,
} from '../../../common/base/index.ts';
import type { MismatchReport } from '../../../common/metrics/index.ts';
import { READS_FORMAT_2 } from '../../../common/wire/index.ts';
import type { NodeContext } from '../context.ts';
import { noticeMessage } from '../peers/notices.ts';
import type { OtherMembers } from '../peers/other-members.ts';
import type { Transport } from '../peers/transport.ts';

const ASK_MS = 1_000;

const REPAIRING =
  "this node's replica differs from the one on which a log entry was made. The node applies no more entries " +
  'until the leader has sent it a snapshot. Run quorate status, which says whose memory and disk to check';
const NO_OTHER_VOTER =
  "No other voter can repair this node's data. Save it with quorate dump --until-damage, or restore a backup";

interface RepairedNode extends NodeContext {
  readonly otherMembers: OtherMembers;
  readonly transport: Transport;
  readonly changes: { transferAtOnce(target: NodeId): Promise<void> };
}

/**
 * Gets the leader's snapshot for data that a delta does not fit (M33). The node's log is intact, so it goes on
 * voting and storing entries: the leader may need that to commit the entries that the snapshot waits for.
 */
export class DataRepair {
  readonly #node: RepairedNode;
  #timer: Timer | undefined;
  #last: (Omit<MismatchReport, 'ageMs'> & { readonly at: number }) | undefined;

  constructor(node: RepairedNode) {
    this.#node = node;
  }

  /** Called when the state machine has stopped before the entry at `index`. */
  begin(index: LogIndex, database: string): void {
    const { raft, leader, consensus, options } = this.#node;
    this.stop();
    const writer = raft.log.termOf(index) === raft.term ? leader?.address : undefined;
    this.#last = { index, database, writer, at: options.clock.now() };
    consensus.step({ kind: 'diverged', index });
    const reason = `a log entry does not fit the pages of the database ${database}`;
    this.#timer = options.clock.after(0, () => this.#ask(reason));
  }

  report(): MismatchReport | undefined {
    if (this.#last === undefined) return undefined;
    const { at, ...mismatch } = this.#last;
    return { ...mismatch, ageMs: Math.floor(this.#node.options.clock.now() - at) };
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
