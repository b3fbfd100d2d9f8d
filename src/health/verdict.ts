import type { NodeId, Role } from '../common/base/index.ts';
import type { WorkProgress } from '../common/metrics/index.ts';
import type { Look } from './replication-problem.ts';

export interface MemberHealth {
  /** The node's id; undefined if the node is not a known member and has not reported an id itself. */
  readonly id: NodeId | undefined;
  readonly address: string;
  readonly role: Role | undefined;
  readonly answers: boolean;
  /** Whether the member stores what the leader sends, so that it counts for a majority. */
  readonly stores: boolean;
  readonly leader: boolean;
  /** Log entries that the leader has and this node lacks; undefined if unknown. */
  readonly lag: number | undefined;
  readonly databases: number | undefined;
  readonly logBytes: number | undefined;
  readonly freeBytes: number | undefined;
  /** Total size of the member's databases, and how much of that is in memory. */
  readonly dataBytes: number | undefined;
  readonly dataBytesInMemory: number | undefined;
  /** Id of the key that encrypts the data directory; '' = not encrypted; undefined = unknown. */
  readonly encryptionKeyId: string | undefined;
  readonly work: readonly WorkProgress[];
  /** What is wrong, and what to do; undefined = nothing. */
  readonly problem: string | undefined;
}

export interface Verdict {
  readonly ok: boolean;
  /** Whether the cluster answers reads that see every acknowledged write. */
  readonly reads: boolean;
  readonly writes: boolean;
  /** Says whether reads and writes work, and how many more voter failures it tolerates. */
  readonly summary: string;
}

/** `refused` is the number of nodes that could not be asked because the certificates do not match. */
export function verdictOf(members: readonly MemberHealth[], look: Look, refused: number): Verdict {
  const voters = members.filter(({ role }) => role === 'voter');
  const majority = Math.floor(voters.length / 2) + 1;
  const answering = voters.filter(({ answers }) => answers).length;
  const storing = voters.filter(({ stores }) => stores).length;
  const count = `${answering} of ${voters.length} voters answer`;
  if (refused > 0 && (members.length === 0 || answering < majority)) {
    return nothingWorks(
      `NOT KNOWN: ${refused} nodes answer only to the --cert and --key of their cluster`,
    );
  }
  if (members.length === 0) {
    return nothingWorks('no node that answers is a member of a cluster');
  }
  if (answering < majority && look.isServed) {
    return nothingWorks(`nodes are STARTING, so nothing can be written yet: ${count}`);
  }
  if (answering < majority) {
    return nothingWorks(
      `NO MAJORITY: ${count}, ${majority} are needed. Nothing can be written. Start the others with their directories; if they are lost for good: quorate recover DIRECTORY, on a computer that is left`,
    );
  }
  if (look.leader === undefined) {
    return nothingWorks(`NO LEADER at this moment, so nothing can be written: ${count}`);
  }
  if (storing < majority) {
    const needed = `${storing} of ${voters.length} voters store what is new, ${majority} are needed`;
    return { ...nothingWorks(`NOTHING CAN BE WRITTEN: ${needed}. Reads work`), reads: true };
  }
  const works = { reads: true, writes: true, ok: storing === voters.length };
  if (voters.length === 1) {
    const summary = 'reads and writes work; there is one voter, so no other node can take over';
    const [only, another] = members;
    const remedy = `. To add replicas, start nodes with empty directories: quorate start … --join ${only?.address}`;
    return { ...works, summary: another === undefined ? summary + remedy : summary };
  }
  const healthy = `${storing} of ${voters.length} voters are healthy`;
  const tolerance = toleranceText(storing - majority, storing < voters.length);
  return { ...works, summary: `reads and writes work; ${healthy}. The cluster ${tolerance}` };
}

function toleranceText(failures: number, isDegraded: boolean): string {
  if (failures === 0) return `CANNOT survive ${isDegraded ? 'another' : 'a'} failure`;
  return `can survive ${failures} ${isDegraded ? 'more ' : ''}${failures === 1 ? 'failure' : 'failures'}`;
}

function nothingWorks(summary: string): Verdict {
  return { ok: false, reads: false, writes: false, summary };
}
