import { type Disk, QuorateError, shellCommand } from '../common/base/index.ts';
import { hasLog, removeLog } from '../core/offline/index.ts';
import { type Identity, INFO, readIdentity, removeText, writeIdentity } from './identity.ts';
import { forgetWaiting, readFlags } from './join-flags.ts';

/**
 * Name of the identity file while a restore runs. Renaming it to `info.yaml` is the restore's last step. No node starts
 * in a directory that has this file, since it would found an empty cluster.
 */
const UNFINISHED = 'quorate-restoring';

/**
 * Runs a function that fills an empty, locked directory. After a kill the directory is empty, unfinished or complete;
 * after an error it is as empty as before. Throws ALREADY_BOOTSTRAPPED if it has a member or a log.
 */
export async function restoreInto<T>(
  disk: Disk,
  identity: Identity,
  fill: () => Promise<T>,
): Promise<T> {
  const wasUnfinished = await isUnfinished(disk);
  // A node that has only waited for its peers, as after the loss of all disks, has no data, and no cluster knows its id.
  const { joining, addSent } = await readFlags(disk);
  const mayBeMember = (await readIdentity(disk)) !== undefined && (!joining || addSent);
  if (mayBeMember || (!wasUnfinished && (await hasLog(disk)))) {
    throw new QuorateError(
      'ALREADY_BOOTSTRAPPED',
      `${disk.path} already holds the data of a node (see ${shellCommand`quorate inspect ${disk.path}`}). Restore into a new directory, and keep this one until you have checked the result`,
    );
  }
  try {
    // Remove the log of an interrupted restore first, because it may have filled the disk.
    await removeLog(disk);
    await forgetWaiting(disk);
    await writeIdentity(disk, identity, UNFINISHED);
    const result = await fill();
    await disk.rename(UNFINISHED, INFO);
    await disk.syncDirectory();
    return result;
  } catch (error) {
    await undo(disk, wasUnfinished).catch(() => undefined);
    throw error;
  }
}

/** Throws DIRECTORY_UNUSABLE if the directory's restore was killed. */
export async function refuseUnfinished(disk: Disk): Promise<void> {
  if (!(await isUnfinished(disk))) return;
  throw new QuorateError(
    'DIRECTORY_UNUSABLE',
    `${disk.path} holds an incomplete restore that was interrupted. Run quorate restore again with the same --dir to start the restore over. To start a node without that data instead, delete ${disk.path}`,
  );
}

async function isUnfinished(disk: Disk): Promise<boolean> {
  return (await disk.list()).some(({ name }) => name === UNFINISHED);
}

async function undo(disk: Disk, wasUnfinished: boolean): Promise<void> {
  // Undo nothing once `info.yaml` exists: the restore is complete, and only the final directory sync has failed.
  if ((await readIdentity(disk)) !== undefined) return;
  await removeLog(disk);
  if (!wasUnfinished) await removeText(disk, UNFINISHED);
}
