import type { Disk } from '../../common/base/index.ts';
import { INFO, readText, removeText, replaceText } from './identity.ts';

/** Small files that record how far a new node has got with joining (docs/spec/disk-format.md §12.1). */
const FLAGS = {
  /** Set while the cluster has not added this node yet. A start that finds this flag continues to join. */
  joining: { file: 'join', text: '' },
  /** Set before this node first asks to be added. Until then, a member with the same id must be another node. */
  addSent: { file: 'join', text: 'add sent\n' },
  /**
   * The node has never had a log: it waits, joins or is a spare. The flag distinguishes it from a member that lost its
   * log, so it is set before the identity is written, and cleared when the log has begun.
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
 * Call this before founding a cluster in the directory of a node that never managed to join one. After a crash, the
 * directory then counts as empty, not as that of a member that lost its log.
 */
export async function forgetWaiting(disk: Disk): Promise<void> {
  await removeText(disk, INFO);
  await disk.remove(FLAGS.joining.file);
  await clearFlag(disk, 'fresh');
}
