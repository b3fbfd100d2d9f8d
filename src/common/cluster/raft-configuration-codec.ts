import type { Configuration, Member, Role } from '../base/index.ts';
import { assert, ByteReader, ByteWriter, DecodeError, pad8 } from '../base/index.ts';

/** Roles by their code in raft configurations. The client protocol uses different codes (raft-rpc.md §4.2). */
const ROLES: readonly Role[] = ['stand-by', 'voter', 'spare'];
const FORMAT = 1;
/** Size of the smallest encoded member: id, a one-byte address, its terminator, and the role. */
const MEMBER_BYTES_MIN = 11;

/** Encodes a configuration as in entries, InstallSnapshot and `.meta` files; zero-padded to a multiple of 8. */
export function encodeConfiguration(configuration: Configuration): Uint8Array<ArrayBuffer> {
  const writer = new ByteWriter(16 + configuration.members.length * 40);
  writer.u8(FORMAT).safe(configuration.members.length);
  for (const member of configuration.members) {
    assert(member.id !== 0n, 'a member has the id 0');
    assert(
      member.address !== '' && !member.address.includes('\0'),
      'a member has an invalid address',
    );
    writer.u64(member.id).cstring(member.address).u8(ROLES.indexOf(member.role));
  }
  writer.zeros(pad8(writer.length) - writer.length);
  return writer.copy();
}

/** Decodes a configuration. Throws DecodeError, also for an id 0, an empty address, and duplicate ids or addresses. */
export function decodeConfiguration(bytes: Uint8Array): Configuration {
  const reader = new ByteReader(bytes);
  const format = reader.u8();
  if (format !== FORMAT) throw new DecodeError(`unknown format ${format} of the member list`);
  const count = reader.safe();
  if (count > Math.floor(reader.remaining / MEMBER_BYTES_MIN)) {
    throw new DecodeError(
      `the member list claims ${count} members, but has only ${bytes.length} bytes`,
    );
  }
  const members: Member[] = [];
  const ids = new Set<bigint>();
  const addresses = new Set<string>();
  for (let i = 0; i < count; i++) {
    const id = reader.u64();
    const address = reader.cstring();
    const code = reader.u8();
    const role = ROLES[code];
    if (role === undefined) throw new DecodeError(`unknown role ${code} in the member list`);
    if (id === 0n) throw new DecodeError('a member has the id 0');
    if (address === '') throw new DecodeError('a member has an empty address');
    if (ids.has(id)) throw new DecodeError(`the ID ${id} occurs twice in the member list`);
    if (addresses.has(address))
      throw new DecodeError(`the address ${address} occurs twice in the member list`);
    ids.add(id);
    addresses.add(address);
    members.push({ id, address, role });
  }
  return { members };
}
