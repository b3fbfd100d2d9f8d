import { ignore, parseBackupName, type Timer } from '../../common/base/index.ts';
import { sleep, unlessAborted } from '../../common/platform/index.ts';
import {
  backupsOfLine,
  foldersOfCluster,
  missingFile,
  type NamedFolder,
} from '../storage/catalogue.ts';
import { keyWithId } from '../storage/encrypted-files.ts';
import { logFileName, logOf } from '../storage/log-files.ts';
import { MANIFEST } from '../storage/manifest.ts';
import { type BackupStorage, readManifest } from '../storage/storage.ts';
import type { BackupPlatform } from './backup-platform.ts';
import { proveFolder, proveLine } from './folder-proof.ts';
import { GrowingFile, pack, recordOf } from './growing-file.ts';
import { type HistoryVerdict, judgeHistory } from './history-verdict.ts';
import { LACKS_KEY, NOT_COMPARABLE } from './log-supervisor.ts';
import type { BackedUpNode } from './make-backup.ts';

/** Time limit for the whole upload, and for a destination that fails or is silent. */
export const UPLOAD_MS = 20_000;
const FAILING_MS = 5_000;
const RETRY_MS = 250;
/** A file that is being sent counts as progress for as long as it would take at 100 KB/s. */
const BYTES_PER_MS = 100;
/** Files are small, so that most of what was sent is stored if the time runs out. */
const FILE_BYTES = 2 * 1024 * 1024;

export interface UploadContext {
  /** It should not retry by itself, since its pauses would hide that the destination fails. */
  readonly storage: BackupStorage;
  readonly platform: Pick<BackupPlatform, 'clock' | 'gzip' | 'gunzip'>;
  readonly node: Pick<BackedUpNode, 'readLog' | 'logEvidence' | 'recordArchived'>;
}

/** Where the archived log goes on. */
interface LogTail {
  readonly folder: string;
  readonly last: number;
  readonly key: string | undefined;
}

/** A failure that another attempt would not fix. */
class CannotContinue extends Error {}

/** Archives the log of a stopping node up to an index, within a time limit. */
export class FinalUpload {
  readonly #context: UploadContext;
  readonly #recorded: string;
  readonly #target: number;
  readonly #abort = new AbortController();
  readonly #deadline: number;
  #timer: Timer | undefined;
  /** The last error, and when the first one occurred, unless a file has been stored since. */
  #failure: { readonly error: unknown; readonly since: number } | undefined;

  /** `recorded` names the newest backup that the node knows of, or is `NONE_RECORDED`. */
  constructor(context: UploadContext, recorded: string, target: number) {
    this.#context = context;
    this.#recorded = recorded;
    this.#target = target;
    this.#deadline = context.platform.clock.now() + UPLOAD_MS;
  }

  /** Throws an error with the cause if entries remain. */
  async run(): Promise<void> {
    const { clock } = this.#context.platform;
    const { signal } = this.#abort;
    this.#allow(FAILING_MS);
    try {
      for (;;) {
        try {
          return await unlessAborted(this.#attempt(signal), signal);
        } catch (error) {
          if (signal.aborted || error instanceof CannotContinue) throw error;
          this.#failure = { error, since: this.#failure?.since ?? clock.now() };
          this.#allow(this.#failure.since + FAILING_MS - clock.now());
          await sleep(clock, RETRY_MS, signal);
        }
      }
    } finally {
      this.#timer?.cancel();
    }
  }

  /** Gives up after `limitMs` or at the deadline, unless this is called again. */
  #allow(limitMs: number): void {
    const { clock } = this.#context.platform;
    // A call that has hung may return after the upload was given up.
    this.#abort.signal.throwIfAborted();
    this.#timer?.cancel();
    this.#timer = clock.after(Math.max(0, Math.min(limitMs, this.#deadline - clock.now())), () =>
      this.#abort.abort(
        this.#failure?.error ?? new Error('the destination does not answer, or is too slow'),
      ),
    );
  }

  async #attempt(signal: AbortSignal): Promise<void> {
    const { storage, node } = this.#context;
    const tail = await this.#findTail(signal);
    for (let { last } = tail; last < this.#target;) {
      const file = await this.#fileAfter(last);
      const [name, content] = [logFileName(file), file.content()];
      this.#allow(FAILING_MS + content.length / BYTES_PER_MS);
      const record = recordOf(name, content);
      await node.recordArchived({ file: record, stage: 'begun' });
      await storage.write(tail.folder, name, content, signal, tail.key);
      this.#failure = undefined;
      this.#allow(UPLOAD_MS);
      void node.recordArchived({ file: record, stage: 'confirmed' });
      last = file.last;
    }
  }

  async #findTail(signal: AbortSignal): Promise<LogTail> {
    const { storage } = this.#context;
    const line = parseBackupName(this.#recorded)?.cluster;
    if (line === undefined) throw new CannotContinue('this node knows of no finished backup');
    const names = await storage.folderNames(signal);
    this.#allow(UPLOAD_MS);
    const unlisted = names.map((name) => ({ name, files: new Map() }));
    const all = foldersOfCluster(unlisted, line);
    const folders = await this.#listFromNewestBackup(all, signal);
    const newest = backupsOfLine(folders, line).at(-1);
    const manifest =
      newest && (await readManifest(storage, newest.name, signal).catch(ignore('BACKUP_DAMAGED')));
    if (newest === undefined || manifest === undefined || missingFile(newest, manifest))
      throw new CannotContinue('the newest backup is missing or damaged');
    const { logAfter, keyId } = manifest;
    if (logAfter === undefined)
      throw new CannotContinue('the newest backup was made with --backup-log off');
    const key = keyId === undefined ? undefined : keyWithId(storage.encryptionKey, keyId);
    if (keyId !== undefined && key === undefined) throw new CannotContinue(LACKS_KEY);
    const verdict = await this.#judge(folders, newest, signal);
    if (verdict === 'foreign')
      throw new CannotContinue(
        'the backups have writes that this cluster lacks, as after a revert to a snapshot',
      );
    if (verdict === 'pending' && (await this.#isArchived(all, signal)))
      return { folder: newest.name, last: this.#target, key };
    if (verdict !== 'own') throw new CannotContinue(NOT_COMPARABLE);
    return {
      folder: newest.name,
      last: logOf([newest], manifest).chain.at(-1)?.last ?? logAfter,
      key,
    };
  }

  /** Lists the files of the newest backup and of the uploads after it, so that the size of the archive does not matter. */
  async #listFromNewestBackup(
    all: readonly NamedFolder[],
    signal: AbortSignal,
  ): Promise<NamedFolder[]> {
    const listed: NamedFolder[] = [];
    for (const each of all.toReversed()) {
      const folder = { ...each, ...(await this.#context.storage.folder(each.name, signal)) };
      listed.unshift(folder);
      if (folder.files.has(MANIFEST)) break;
    }
    return listed;
  }

  async #judge(
    folders: readonly NamedFolder[],
    newest: NamedFolder,
    signal: AbortSignal,
  ): Promise<HistoryVerdict> {
    const ends = await proveLine(this.#context, folders, newest, this.#recorded, signal);
    // What a member remembers only chooses between two verdicts of which neither lets it continue the log.
    return judgeHistory(ends, { isProven: false, recordedIndex: 0, recoveredAt: 0 });
  }

  /** Whether another member, which has got further than this one, has archived this node's last entry. */
  async #isArchived(all: readonly NamedFolder[], signal: AbortSignal): Promise<boolean> {
    // The log of a backup begins before the index in its name, and goes on for a while after the next backup.
    const last = Math.max(
      0,
      all.findLastIndex(({ index }) => index <= this.#target),
    );
    for (const each of all.slice(Math.max(0, last - 1), last + 2).reverse()) {
      const folder = { ...each, ...(await this.#context.storage.folder(each.name, signal)) };
      const { end, isEqual, equalUpTo } = await proveFolder(this.#context, folder, signal);
      if (isEqual === false) return false;
      if ((isEqual ? end : equalUpTo) >= this.#target) return true;
    }
    return false;
  }

  async #fileAfter(index: number): Promise<GrowingFile> {
    const { node, platform } = this.#context;
    const file = new GrowingFile(index + 1);
    for (
      let last = index;
      last < this.#target && file.bytes < FILE_BYTES && !file.isLarge;
      last = file.last
    ) {
      const piece = await node.readLog(last);
      if (piece === undefined || piece.last === last)
        throw new CannotContinue(
          `log entry ${last + 1} was compacted away before it could be archived`,
        );
      file.add(piece, await pack(piece.bytes, platform));
    }
    return file;
  }
}
