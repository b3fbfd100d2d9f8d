import { readFile, stat } from 'node:fs/promises';
import { settingsText } from '../../common/base/index.ts';

/** A network file system may answer `stat` from its cache, so the file is read at least once in this many polls. */
const POLLS_PER_READ = 10;

/**
 * Returns a function that gives the current text of a file. While the file stays the same, it mostly makes one system
 * call instead of four, each of which wakes two threads.
 */
export function polledFile(path: string): () => Promise<string> {
  let known = { stamp: '', text: '', unchangedPolls: 0 };
  return async () => {
    const { ino, size, ctimeMs, mtimeMs } = await stat(path);
    const stamp = [ino, size, ctimeMs, mtimeMs].join();
    const unchangedPolls = stamp === known.stamp ? known.unchangedPolls + 1 : 0;
    // The poll after a change reads again, since two writes in quick succession can get the same timestamp.
    const isDue = unchangedPolls === 0 || unchangedPolls % POLLS_PER_READ === 1;
    const text = isDue ? settingsText(await readFile(path)) : known.text;
    known = { stamp, text, unchangedPolls: text === known.text ? unchangedPolls : 0 };
    return text;
  };
}
