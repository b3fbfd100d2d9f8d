import type { Disk, NodeId } from '../../../common/base/index.ts';
import { format, struct, U64 } from '../../../common/wire/index.ts';
import { withDiskErrors } from '../log-errors.ts';
import { RecordFile } from './record-file.ts';

const RECORD = struct({ format: format('founder', 1), founder: U64 });
const FOUNDER_FILE = new RecordFile('quorate-founder', RECORD);

/** Returns the only node that this directory lets bootstrap a cluster; undefined = none yet. Throws DISK_FAILED. */
export async function loadFounder(disk: Disk): Promise<NodeId | undefined> {
  return (
    await withDiskErrors(
      FOUNDER_FILE.load(disk),
      'reading the id of the node that bootstraps the cluster',
    )
  )?.founder;
}

/** Throws DISK_FULL, DISK_FAILED. */
export function storeFounder(disk: Disk, founder: NodeId): Promise<void> {
  return withDiskErrors(
    FOUNDER_FILE.store(disk, { founder }),
    'writing the id of the node that bootstraps the cluster',
  );
}
