import { randomBytes } from 'node:crypto';
import { dirname, resolve } from 'node:path';
import { checkFiles } from '../../backups/index.ts';
import { BackupFile } from '../../client/index.ts';
import {
  must,
  namesText,
  PAGE_SIZE_BYTES,
  printable,
  QuorateError,
} from '../../common/base/index.ts';
import { checkAborted, type DirectoryOptions, directoryUser } from '../../common/platform/index.ts';
import {
  type DirectoryContent,
  databaseImages,
  type MissingEntries,
  missingText,
  readDirectory,
  type ScratchSpace,
} from '../../core/offline/index.ts';
import { backupDestination } from '../files/backup-destination.ts';
import { withScratchSpace } from './scratch-space.ts';
import { type StoredDirectory, withStoredDirectory } from './stored-directory.ts';

export interface DumpOptions extends DirectoryOptions {
  readonly database: string;
  /** Path of the new file, which must not exist. */
  readonly file: string;
  /** Dumps only entries that the directory's files show to be committed. Default false: all entries in the log. */
  readonly committedOnly?: boolean | undefined;
  /** If damage has made entries unusable, dumps the data before them. Default false: that is an error. */
  readonly untilDamage?: boolean | undefined;
  /** Cancels the dump and leaves nothing behind. */
  readonly signal?: AbortSignal | undefined;
  readonly progress?: ((donePages: number, totalPages: number) => void) | undefined;
}

export interface DumpResult {
  readonly pages: number;
  /** Last log entry whose data is in the file. */
  readonly index: number;
  /** `committed` is the last entry that a majority is known to have; `lastIndex` is the last entry of the log. */
  readonly committed: number;
  readonly lastIndex: number;
  /** The damage at which reading the log stopped; undefined = it was read to its end. */
  readonly damage: string | undefined;
  /** Damage that has cost no data, because other files hold the same; undefined = none. */
  readonly bypassed: string | undefined;
  /** The entries that the dump lacks because of `damage` or `lost`. */
  readonly missing: MissingEntries | undefined;
  /** Why the file may not hold a state that ever existed; undefined = it does. */
  readonly doubt: string | undefined;
  /** Reason why newer entries may be missing although the log is readable to its end; undefined = none. */
  readonly lost: string | undefined;
  /** First problem that `integrity_check` finds in the file; undefined = none. */
  readonly problem: string | undefined;
}

/**
 * Writes a database from a data directory into a SQLite file, without starting a node. The directory is neither changed
 * nor locked. Throws QuorateError: DATABASE_NOT_FOUND, LOG_DAMAGED, FILE_EXISTS, FILE_FAILED, DISK_FULL, ABORTED, and
 * the errors of `inspectDirectory`.
 */
export async function dumpDatabase(options: DumpOptions): Promise<DumpResult> {
  const { dir, file, signal, database, committedOnly, encryptionKey } = options;
  const open = backupDestination(file);
  const path = resolve(file);
  if (dirname(path) === resolve(dir)) {
    throw new QuorateError(
      'OPTIONS',
      `${file} is inside the data directory: choose an output file outside it`,
    );
  }
  const check = (): void => checkAborted(signal, 'the dump');
  const dump = async (
    { view, owner }: StoredDirectory,
    scratch: ScratchSpace,
  ): Promise<DumpResult> => {
    const content = await readDirectory(view, { id: owner?.id, scratch, database, committedOnly });
    const extent = extentOf(content, (await directoryUser(view.path)) !== undefined);
    if (extent.damage !== undefined && options.untilDamage !== true) throw refusal(content);
    if (content.databases.length === 0) {
      const all = await readDirectory(view, { id: owner?.id, scratch, sizesOnly: true });
      throw notFound(view.path, database, all);
    }
    const [{ pages }] = content.databases;
    const target = await BackupFile.create(await open(), randomBytes(4).toString('hex'));
    try {
      for await (const { first, images } of databaseImages(content)) {
        check();
        for (let at = 0; at < images.length; at += PAGE_SIZE_BYTES) {
          const image = images.subarray(at, at + PAGE_SIZE_BYTES);
          target.add(first + at / PAGE_SIZE_BYTES, image);
        }
        await target.backlog;
        options.progress?.(first + images.length / PAGE_SIZE_BYTES - 1, pages);
      }
      await target.finish(pages);
      const [checked] = await checkFiles({ integrity: true, files: [path] }, signal);
      return { ...extent, pages, problem: checked?.problem };
    } catch (error) {
      await target.discard();
      throw error;
    }
  };
  return await withScratchSpace({ dir: dirname(path), encryptionKey }, (scratch) =>
    withStoredDirectory(options, check, (stored) => dump(stored, scratch)),
  );
}

function extentOf(
  content: DirectoryContent,
  isInUse: boolean,
): Omit<DumpResult, 'pages' | 'problem'> {
  const { damage, missing, committed, loaded, sources } = content;
  // The files of a newer release may hold more than this one can see.
  const isHarmless = missing === undefined && damage?.code !== 'FORMAT_UNSUPPORTED';
  // A running node may be in the middle of a write.
  const isTorn = isHarmless && sources.hasUnreadableEnd && !isInUse;
  const torn = isTorn ? 'its last write is incomplete, which is normal after a crash' : undefined;
  return {
    index: content.lastIndex,
    committed,
    lastIndex: content.usableIndex,
    damage: isHarmless ? undefined : damage?.message,
    bypassed: isHarmless ? damage?.message : undefined,
    missing,
    doubt: content.doubt,
    lost: loaded?.quarantineReason ?? torn,
  };
}

function refusal({ damage, missing, usableIndex }: DirectoryContent): QuorateError {
  const { code, message } = must(damage);
  const without = missing === undefined ? '' : `, without ${missingText(missing)}`;
  return new QuorateError(
    code,
    `${message} To dump the data up to log entry ${usableIndex}${without}, add --until-damage`,
  );
}

function notFound(path: string, database: string, content: DirectoryContent): QuorateError {
  const { databases, committed, lastIndex, missing } = content;
  if (databases.some(({ name }) => name === database)) {
    return new QuorateError(
      'DATABASE_NOT_FOUND',
      `${path} contains the database ${printable(database)}, but only in log entries that are not known to be committed. Until the node takes its next snapshot, ` +
        `only ${committed} of its ${lastIndex} entries are known to be committed. To dump everything in the log, omit --committed-only`,
    );
  }
  const names = printable(namesText(databases.map(({ name }) => name)));
  const sentences = [
    `${path} contains no database named '${printable(database)}'; it contains ${names || 'no databases at all'}`,
  ];
  if (missing !== undefined)
    sentences.push(`The directory has lost ${missingText(missing)}: see quorate inspect`);
  else if (names === '')
    sentences.push('Pass the directory that the node was started with (--dir)');
  return new QuorateError('DATABASE_NOT_FOUND', sentences.join('. '));
}
