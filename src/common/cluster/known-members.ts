import type { Member } from '../base/index.ts';

/** The two lists of members in a node's status. */
interface MemberLists {
  readonly members: readonly Member[];
  readonly membersAtLeader?: readonly Member[] | undefined;
}

/** Returns the members as a node knows them best. A spare gets no log, so it knows them only from the leader. */
export function knownMembers({ members, membersAtLeader }: MemberLists): readonly Member[] {
  return membersAtLeader ?? members;
}
