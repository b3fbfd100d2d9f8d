import type { Member } from '../common/base/index.ts';
import type { Leader, MemberAnswer } from './answer.ts';

/** What is known of the cluster when a member is judged, besides the member's own answer. */
export interface Look {
  readonly members: readonly Member[];
  readonly leader: Leader | undefined;
  /** Whether a majority of the voters is up, counting nodes that are still starting. */
  readonly isServed: boolean;
  /** Whether the leader has heard from a majority of the voters. */
  readonly hasHeard: boolean;
  /** Command-line options, such as `--cert`, to include when advising the operator how to start a replacement node. */
  readonly options: string;
  /** Name of the newest scheduled backup; '' = none. */
  readonly lastBackup: string;
}

/** Returns the advice for rejoining as a new member. The node's data stays in the old directory. */
export function joinAnew(others: readonly string[]): string {
  return `rename its directory, and start it with --join ${others.join(',')}`;
}

/** Returns why a member is not storing the leader's log entries, and the remedy; undefined if nothing prevents it. */
export function hindranceOf(member: Member, answer: MemberAnswer, look: Look): string | undefined {
  const { members, leader, isServed, hasHeard, options } = look;
  const others = members.filter(({ id }) => id !== member.id).map(({ address }) => address);
  switch (answer.kind) {
    case 'none': {
      const join = others.length === 0 ? '' : ` --join ${others.join(',')}`;
      const ifLost = `if its disk or computer is lost, this takes its place there, or on a new computer that has its address: quorate start --dir NEW-DIRECTORY --address ${member.address}${join}${options}`;
      return `does not answer (${answer.reason}): start it again; ${isServed ? ifLost : WAIT_FOR_MAJORITY}`;
    }
    case 'other': {
      const start = 'If that of the member still exists, start it on that; else';
      const takesOver = 'where that was started with --join, it takes its place within seconds';
      return `is not there: node ${answer.id}, which uses another directory, has its address. ${start} ${isServed ? takesOver : WAIT_FOR_MAJORITY}`;
    }
    case 'starting':
      return 'is starting: wait';
    case 'refused':
      return refusal(answer.reason, isServed);
    case 'state':
      if (answer.state.quarantined) {
        return `may have lost data, so it has no vote: ${leader ? `stop it, ${joinAnew(others)}` : RECOVER}`;
      }
      if (answer.state.diskFull) {
        return 'has a full disk and stores no writes: make room outside its data directory, or enlarge its volume; it goes on by itself';
      }
  }
  // The leader sends no log entries to spares, so it is normal that it gets no responses from them.
  if (member.role === 'spare' || !hasHeard) return undefined;
  const replication = leader?.state?.followers.find(({ id }) => id === member.id)?.state;
  if (replication === 'snapshot') return 'gets a snapshot from the leader: wait';
  if (replication !== 'silent') return undefined;
  return 'is not heard by the leader, though it answers here: look at the network between the two';
}

/**
 * Returns advice for a node that refused a connection because of mismatched TLS certificates; its data is fine.
 * `isServed`: most nodes accept the caller's certificate, so the refusing node has the wrong one.
 */
export function refusal(
  reason: string,
  isServed: boolean,
  difference = isServed ? 'has another certificate' : 'cannot be asked',
): string {
  if (/expired/i.test(reason)) {
    return `is cut off (${reason}): use the certificate of the others instead; if that has expired, too, make a new one, and start all nodes with it. No data is lost`;
  }
  const cure = isServed
    ? 'start it again with the --cert and --key of the others. Its data is as it was'
    : 'nodes, and whoever asks them, need the same --cert and --key';
  return `${difference} (${reason}): ${cure}`;
}

const WAIT_FOR_MAJORITY =
  'a node with a new directory cannot take its place before there is a majority again';
const RECOVER =
  'start all other members; if no leader comes of that, or there are no others, stop it and run: quorate recover DIRECTORY';
