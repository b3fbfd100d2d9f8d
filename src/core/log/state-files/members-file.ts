import { ByteWriter, type Disk, ignoreMissing, type NodeId } from '../../../common/base/index.ts';
import {
  format,
  INDEX,
  INTEGER,
  type Remembered,
  struct,
  U64,
} from '../../../common/wire/index.ts';
import { publish, readSmall, withFile, writeTemporary } from '../files/whole-file.ts';
import { diskFailure, isFull, withDiskErrors } from '../log-errors.ts';
import { decodeRecord, encodeRecord } from './record-file.ts';

export const MEMBERS_NAME = 'quorate-members';
const RECORD = struct({
  format: format('members', 1),
  id: U64,
  start: struct({ birth: U64, starts: INTEGER, mark: U64 }),
  acknowledged: INDEX,
  abilities: U64,
});
/** Size of one member's record. It divides the disk's sector size, so that no record spans two sectors. */
const RECORD_BYTES = 64;
/** Maximum number of member records that are read from the file. No cluster has that many members. */
const RECORDS = 4096;

/** What a node remembers of another one: that it is a Quorate node, and the abilities of its release (`ABILITIES`). */
export interface KnownNode extends Remembered {
  readonly abilities: bigint;
}

/** Reads the stored facts about other members, skipping invalid records. Throws DISK_FAILED. */
export async function loadMembers(disk: Disk): Promise<Map<NodeId, KnownNode>> {
  const reading = readSmall(disk, MEMBERS_NAME, RECORDS * RECORD_BYTES);
  const bytes = await withDiskErrors(reading, "reading this node's records of the other members");
  const members = new Map<NodeId, KnownNode>();
  for (let at = 0; at + RECORD_BYTES <= bytes.length; at += RECORD_BYTES) {
    const record = decodeRecord(RECORD, bytes.subarray(at, at + RECORD_BYTES));
    // The first record for an id wins, because stale records from an earlier, longer write may follow.
    if (record !== undefined && !members.has(record.id)) members.set(record.id, record);
  }
  return members;
}

/**
 * Stores the facts about other members. With `durable` they survive a power loss. Otherwise there is no sync, and they
 * survive only the end of the process. On a full disk the old content stays. Throws DISK_FAILED.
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
      // Overwrite the existing file in place. It is missing if a full disk prevented its creation, which is ignored.
      const writing = withFile(disk, MEMBERS_NAME, 'write', (file) =>
        file.write(0, [bytes.finish()]),
      );
      await writing.catch(ignoreMissing);
    }
  } catch (error) {
    if (!isFull(error))
      throw diskFailure(error, "writing this node's records of the other members");
  }
}
