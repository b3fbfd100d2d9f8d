import type { Disk } from '../../../common/base/index.ts';
import { format, IDENTIFIER, struct } from '../../../common/wire/index.ts';
import { withDiskErrors } from '../log-errors.ts';
import { RecordFile } from './record-file.ts';

const RECORD = struct({ format: format('cluster', 1), name: IDENTIFIER });
export const CLUSTER_FILE = new RecordFile('quorate-cluster', RECORD);

/** Returns the cluster's name (32 hex digits); '' if the file is missing or invalid. Throws DISK_FAILED. */
export async function loadClusterName(disk: Disk): Promise<string> {
  return (await withDiskErrors(CLUSTER_FILE.load(disk), 'reading the cluster name'))?.name ?? '';
}

export function storeClusterName(disk: Disk, name: string): Promise<void> {
  return withDiskErrors(CLUSTER_FILE.store(disk, { name }), 'writing the cluster name');
}
