import { ByteWriter, type Disk, ignoreMissing, type NodeId } from '../../common/base/index.ts';
import { format, INDEX, INTEGER, type Remembered, struct, U64 } from '../../common/wire/index.ts';
import { diskFailure, isFull, reported } from './errors.ts';
import { decodeRecord, encodeRecord } from './record-file.ts';
import { publish, readSmall, withFile, writeTemporary } from './whole-file.ts';

export const MEMBERS_NAME = 'quorate-members';
const RECORD = struct({
  format: format('members', 1),
  id: U64,
  start: struct({ birth: U64, starts: INTEGER, mark: U64 }),
  acknowledged: INDEX,
  abilities: U64,
});
/** A sector has whole records. */
const RECORD_BYTES = 64;
/** More members than any cluster has. */
const RECORDS = 4096;

/** What a node remembers of another one: that it is a Quorate node, and the abilities of its release (`ABILITIES`). */
export interface KnownNode extends Remembered {
  readonly abilities: bigint;
}

/** Reads what was remembered of other members, without records that cannot be read. Throws DISK_FAILED. */
export async function loadMembers(disk: Disk): Promise<Map<NodeId, KnownNode>> {
  const reading = readSmall(disk, MEMBERS_NAME, RECORDS * RECORD_BYTES);
  const bytes = await reported(reading, 'reading what is remembered of other members');
  const members = new Map<NodeId, KnownNode>();
  for (let at = 0; at + RECORD_BYTES <= bytes.length; at += RECORD_BYTES) {
    const record = decodeRecord(RECORD, bytes.subarray(at, at + RECORD_BYTES));
    // After the newest records there may be leftovers of older ones.
    if (record !== undefined && !members.has(record.id)) members.set(record.id, record);
  }
  return members;
}

/**
 * With `durable` the file survives a power loss when this resolves. Otherwise it costs no sync and survives only the
 * end of the process. On a full disk the old content stays. Throws DISK_FAILED.
 */
export async function storeMembers(
  disk: Disk,
  members: ReadonlyMap<NodeId, KnownNode>,
  durable: boolean,
): Promise<void> {
  const bytes = new ByteWriter(members.size * RECORD_BYTES);
  for (const [id, known] of members) bytes.raw(encodeRecord(RECORD, { id, ...known }));
  try {
    if (durable) {
      await writeTemporary(disk, MEMBERS_NAME, [bytes.finish()]);
      await publish(disk, MEMBERS_NAME);
    } else {
      // The file has as many records as were last made durable. It is missing if the disk was full then.
      const writing = withFile(disk, MEMBERS_NAME, 'write', (file) =>
        file.write(0, [bytes.finish()]),
      );
      await writing.catch(ignoreMissing);
    }
  } catch (error) {
    if (!isFull(error)) throw diskFailure(error, 'writing what is remembered of other members');
  }
}
