import {
  type Configuration,
  LIMITS,
  type Member,
  sameAddress,
  utf8,
} from '../../common/base/index.ts';
import type { ChangeError, MembershipChange } from './contract.ts';

/**
 * Returns the configuration after a change, or why it is refused (client-protocol.md §10.3). A configuration without
 * voters could never change again.
 */
export function changeConfiguration(
  { members }: Configuration,
  change: MembershipChange,
): Configuration | ChangeError {
  const { id } = change;
  if (change.kind === 'add') {
    if (id === 0n) return 'bad-id';
    if (members.length >= LIMITS.members) return 'too-many-members';
    if (members.some((member) => member.id === id)) return 'duplicate-id';
    const refusal = addressRefusal(members, change.address);
    return refusal ?? { members: [...members, { id, address: change.address, role: 'spare' }] };
  }
  const member = members.find((known) => known.id === id);
  if (member === undefined) return change.kind === 'remove' ? 'bad-id' : 'not-found';
  const others = members.filter((known) => known.id !== id);
  if (change.kind === 'remove') return withVoter(others);
  if (change.kind === 'move') {
    const { address } = change;
    const moved = members.map((known) => (known.id === id ? { ...known, address } : known));
    return addressRefusal(others, address) ?? { members: moved };
  }
  const { role } = change;
  if (member.role === role) return 'bad-role';
  return withVoter(members.map((known) => (known.id === id ? { ...known, role } : known)));
}

function addressRefusal(members: readonly Member[], address: string): ChangeError | undefined {
  if (address === '' || address.includes('\0')) return 'bad-id';
  // Limit the address's length, because the whole configuration must fit in a message header and snapshot metadata.
  if (utf8(address).length > LIMITS.addressBytes) return 'bad-address';
  const isTaken = members.some((member) => sameAddress(member.address, address));
  return isTaken ? 'duplicate-address' : undefined;
}

function withVoter(members: readonly Member[]): Configuration | 'last-voter' {
  return members.some((member) => member.role === 'voter') ? { members } : 'last-voter';
}
