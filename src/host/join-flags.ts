import type { Disk } from '../common/base/index.ts';
import { INFO, readText, removeText, replaceText } from './identity.ts';

/** Small files that record how far a new node has got with joining (docs/spec/disk-format.md §12.1). */
const FLAGS = {
  /** Set while the cluster has not added this node yet. A start that finds this flag continues to join. */
  joining: { file: 'join', text: '' },
  /** Set just before this node first asks to join. While it is unset, a member with this id must be another node. */
  addSent: { file: 'join', text: 'add sent\n' },
  /**
   * Set while the node has never had a Raft log, as when it is joining or a spare. This tells it apart from a member
   * that has lost its log. The flag is written before `info.yaml`, and cleared once the log has entries.
   */
  fresh: { file: 'quorate-fresh', text: '' },
};

type Flag = keyof typeof FLAGS;

export async function readFlags(disk: Disk): Promise<Readonly<Record<Flag, boolean>>> {
  const joining = await readText(disk, FLAGS.joining.file);
  const fresh = (await readText(disk, FLAGS.fresh.file)) !== undefined;
  return { joining: joining !== undefined, addSent: joining === FLAGS.addSent.text, fresh };
}

export function setFlag(disk: Disk, flag: Flag): Promise<void> {
  return replaceText(disk, FLAGS[flag].file, FLAGS[flag].text);
}

export function clearFlag(disk: Disk, flag: 'joining' | 'fresh'): Promise<void> {
  return removeText(disk, FLAGS[flag].file);
}

/**
 * Deletes the identity and join flags of a node that never managed to join a cluster and will now found one, or be
 * restored. After a crash, its directory then looks empty, not like that of a member that has lost its log.
 */
export async function forgetWaiting(disk: Disk): Promise<void> {
  await removeText(disk, INFO);
  await disk.remove(FLAGS.joining.file);
  await clearFlag(disk, 'fresh');
}
