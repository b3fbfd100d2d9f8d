import type { Disk, NodeId } from '../../../common/base/index.ts';
import { ROLE_CODES, readRows } from '../../start/membership-file.ts';

/* Serves C dqlite: the directory of one of its spares looks like that of a member that has lost its log. */

/**
 * Whether this directory was last used by a C dqlite node with the role spare. Such a node has an id but no log, and
 * has never voted or acknowledged entries. Any `quorate-*` file except the lock shows that Quorate has used it.
 */
export async function wasDqliteSpare(disk: Disk, id: NodeId): Promise<boolean> {
  const isOurs = (await disk.list()).some(({ name }) => /^quorate-(?!lock)/.test(name));
  if (isOurs) return false;
  return (await readRows(disk)).find((row) => row.ID === id)?.Role === BigInt(ROLE_CODES.spare);
}
