import { randomBytes } from 'node:crypto';
import { existsSync, rmSync } from 'node:fs';
import { lstat, mkdir, mkdtemp, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { messageOf, QuorateError, silent } from '../../common/base/index.ts';
import { directoryUser, lockDirectory } from '../../common/platform/index.ts';

const PREFIX = 'quorate-replica-';
/** A node writes this file once it has locked its directory. */
const IDENTITY = 'info.yaml';
const ALL = { recursive: true, force: true } as const;

export interface ScratchDirectory {
  readonly dir: string;
  readonly encryptionKey: string;
  /** Never rejects. */
  remove(): Promise<void>;
  removeAtExit(): void;
}

/**
 * Gives a replica an empty directory below `root`, and a key that is stored nowhere. So its files are worthless once the
 * process has ended: a purge need not find them, and no recovery can take them for a member's. Throws OPTIONS, FILE_FAILED.
 */
export async function makeScratchDirectory(root: string): Promise<ScratchDirectory> {
  if (existsSync(join(root, IDENTITY))) {
    throw new QuorateError(
      'OPTIONS',
      `${root} is the data directory of a member, which its cluster may still count on. Start the replica without that directory, and remove the member with quorate cluster remove`,
    );
  }
  const dir = await createBelow(root);
  for (const name of await readdir(root).catch(() => []))
    if (name.startsWith(PREFIX)) await removeIfAbandoned(join(root, name)).catch(() => undefined);
  return {
    dir,
    encryptionKey: randomBytes(32).toString('hex'),
    remove: () => rm(dir, ALL).catch(() => undefined),
    removeAtExit() {
      try {
        rmSync(dir, ALL);
      } catch {
        // The next replica on this host removes what is left.
      }
    },
  };
}

async function createBelow(root: string): Promise<string> {
  try {
    await mkdir(root, { recursive: true });
    return await mkdtemp(join(root, PREFIX));
  } catch (cause) {
    throw new QuorateError(
      'FILE_FAILED',
      `this replica cannot keep its files in ${root}: ${messageOf(cause)}. Set dir (--dir, QUORATE_DIR) to a writable directory`,
      { cause },
    );
  }
}

/** Removes what a killed replica of this user has left. Rejects if the replica still runs. */
async function removeIfAbandoned(dir: string): Promise<void> {
  const found = await lstat(dir);
  const isOwn = found.isDirectory() && found.uid === (process.getuid?.() ?? found.uid);
  if (!isOwn || !existsSync(join(dir, IDENTITY)) || (await directoryUser(dir)) !== undefined)
    return;
  // Only the lock itself reveals a process in another container.
  const lock = await lockDirectory(dir, silent, () => undefined);
  await lock.release();
  await rm(dir, ALL);
}
