import {
  type HealthEvidence,
  ignoreFailure,
  type MemberCondition,
  type NodeId,
} from '../../../common/base/index.ts';
import { conditionOf } from '../../../common/cluster/index.ts';
import type { Follower } from '../../raft/index.ts';
import type { NodeContext } from '../context.ts';
import type { OtherMembers } from '../peers/other-members.ts';
import { probeTarget } from '../peers/probe.ts';
import { askHealth } from './ask-health.ts';

/**
 * A successor's own disk must have waited for less than this. When all disks stall at once, the nodes' probes begin to
 * wait up to 2.5 s apart, so a follower can still be healthy when the leader no longer is.
 */
const SUCCESSOR_DISK_WAIT_MS = 2_000;
/** Time limit for connecting to a voter, and for its report. After that, the leader goes by what it sees. */
const REPORT_MS = 250;

interface LeadingNode extends NodeContext {
  readonly otherMembers: OtherMembers;
  readonly health: { of(follower: Follower): HealthEvidence };
  readonly changes: { transferAtOnce(target: NodeId): Promise<void> };
}

interface Voter {
  readonly id: NodeId;
  readonly condition: MemberCondition;
  /** False if the voter is silent or its disk keeps it waiting, although perhaps not for long enough to be unhealthy. */
  readonly isResponsive: boolean;
}

/** Chooses the next leader by health, and hands leadership over when this leader's disk has stalled (M31). */
export class Succession {
  readonly #node: LeadingNode;
  #isChecking = false;
  #hadSuccessor = false;

  constructor(node: LeadingNode) {
    this.#node = node;
  }

  /** Returns the healthy voter that has the most of the log; undefined = there is none. */
  async choose(): Promise<NodeId | undefined> {
    return (await this.#otherVoters()).find(canLead)?.id;
  }

  /** Call this about once a second. */
  async check(isDiskStalled: boolean): Promise<void> {
    if (this.#isChecking) return;
    this.#isChecking = true;
    const successor = isDiskStalled ? await this.#electable() : undefined;
    // Wait for a second check, since a stall of all disks does not end everywhere at the same moment.
    if (successor !== undefined && this.#hadSuccessor) await this.#handOver(successor);
    this.#hadSuccessor = successor !== undefined;
    this.#isChecking = false;
  }

  /** Returns a successor that can win without this node, which cannot store a vote. Otherwise reads would stop too. */
  async #electable(): Promise<NodeId | undefined> {
    const others = await this.#otherVoters();
    const isMajority = 2 * others.filter(canVote).length > this.#node.raft.voters.length;
    return isMajority ? others.find(canLead)?.id : undefined;
  }

  async #handOver(successor: NodeId): Promise<void> {
    const { isLeader, changes, notice } = this.#node;
    if (!isLeader) return;
    notice.log('this node is handing over leadership, because its disk has stalled');
    // If the transfer fails, the next check tries again.
    await changes.transferAtOnce(successor).catch(ignoreFailure);
  }

  /** Judges the other voters, those with the most of the log first. The list is empty unless this node leads. */
  #otherVoters(): Promise<readonly Voter[]> {
    const { followers, voters } = this.#node.raft;
    return Promise.all(
      followers
        .filter(({ id }) => voters.includes(id))
        .sort((one, other) => other.match - one.match)
        .map((follower) => this.#judge(follower)),
    );
  }

  async #judge(follower: Follower): Promise<Voter> {
    const { id, address } = follower;
    const { raft, health, otherMembers, timers } = this.#node;
    const { lastIndex } = raft.log;
    const { roundTripAgeMs = Number.POSITIVE_INFINITY } = health.of(follower);
    const isHeard = roundTripAgeMs <= timers.electionTimeoutMs;
    const target = { ...probeTarget(this.#node, address), dialMs: REPORT_MS, answerMs: REPORT_MS };
    const reported = isHeard && !otherMembers.isC(id) ? await askHealth(target) : {};
    const condition = conditionOf({ ...reported, health: reported.health ?? health.of(follower) });
    // A voter that does not report on its disk shows that the disk works by storing what this leader has not.
    const hasWorkingDisk =
      reported.health === undefined
        ? follower.match >= Math.min(lastIndex, raft.durability.stored + 1)
        : reported.health.diskWaitMs < SUCCESSOR_DISK_WAIT_MS;
    return { id, condition, isResponsive: isHeard && hasWorkingDisk };
  }
}

function canLead({ condition, isResponsive }: Voter): boolean {
  return isResponsive && condition === 'healthy';
}

function canVote({ condition, isResponsive }: Voter): boolean {
  return isResponsive && (condition === 'healthy' || condition === 'behind');
}
