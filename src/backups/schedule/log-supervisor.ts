import { messageOf, must, settingNamed } from '../../common/base/index.ts';
import { unlessAborted } from '../../common/platform/index.ts';
import type { ArchivedFile, LogPiece, Upload } from '../../core/node/index.ts';
import { foldersOfCluster } from '../storage/catalogue.ts';
import { encryptedBytes, keyWithId } from '../storage/encrypted-files.ts';
import { type LogFile, logFilesIn, logOf, parseLogFileName } from '../storage/log-files.ts';
import { backupName, type Manifest } from '../storage/manifest.ts';
import type { BackupStorage } from '../storage/storage.ts';
import { ignoreUnreadable } from '../storage/unreadable.ts';
import { NO_PROBLEM } from './absent.ts';
import {
  type Archive,
  endOf,
  extendArchive,
  type NoArchive,
  readArchive,
  restorableIndex,
} from './archive.ts';
import type { BackupPlatform } from './backup-platform.ts';
import { recordOf } from './growing-file.ts';
import type { HistoryVerdict } from './history-verdict.ts';
import { LogArchiver, type LogStorage, type ReadLog } from './log-archiver.ts';
import { Timeline } from './timeline.ts';

/** Interval at which a member lists the newest backup, and the shorter one while something seems to be wrong. */
const CHECK_MS = 10_000;
const RECHECK_MS = 2_000;
/** If a listing has not succeeded for this long, another history may have been ahead of this member unnoticed. */
const UNWATCHED_MS = 15_000;
/** Interval at which all files of the newest backup are listed, and not only the new ones. */
const FULL_CHECK_MS = 300_000;
/** A working archiver stores each entry within `USUAL_LAG_MS`. After `TAKE_OVER_MS`, another member starts to archive. */
const USUAL_LAG_MS = 9_000;
const TAKE_OVER_MS = 11_000;
/** A write that is not in the destination after this time is a problem, and so is a destination that is silent as long. */
const LAG_MAX_MS = 30_000;
/** When copying the Raft log to a backup is stopped, the entries not yet stored get this long to be written. */
const FINISH_MS = 2_000;
/** A member that cannot continue the log gives the others this long to do so, before it asks for a new backup. */
const OTHERS_WAIT_MS = 12_000;

/** Only the choice of a line for the next backup tells 'unproven' from 'unknown'. */
export type LogVerdict = Exclude<HistoryVerdict, 'unproven'>;

export interface LogSupervisorOptions {
  readonly storage: BackupStorage;
  readonly platform: Pick<BackupPlatform, 'clock' | 'gzip' | 'writeLog'>;
  readonly readLog: ReadLog;
  /** Called with each log file before its upload, and when the destination has confirmed it. */
  recordArchived(upload: Upload): Promise<void>;
  /** See `HistoryCheck`. Lists the whole destination. */
  judgeLineOf(newest: string, signal: AbortSignal): Promise<LogVerdict>;
  /** Asks the member that made the newest backup for its `archivedUntil`; undefined = it does not archive the log. */
  archivedElsewhereUntil(): Promise<number | undefined>;
}

/** The newest backup, and whether this member has made it. */
interface Newest {
  readonly name: string;
  readonly isOurs: boolean;
}

/** Why this member cannot add Raft entries to the newest backup. */
interface Obstacle {
  readonly why: string;
  /** True if another member may still be able to. */
  readonly isOwn: boolean;
}

/**
 * Makes sure that some member keeps copying the Raft log into the newest backup, and measures how far that copy is
 * behind. Normally the member that made the backup copies. Another member takes over if the copy falls behind. Two
 * writers at once do no harm.
 */
export class LogSupervisor {
  readonly #options: LogSupervisorOptions;
  #newest: Newest | undefined;
  /** Copies the Raft log into the newest backup, if this member does that. */
  #current: { readonly archiver: LogArchiver; readonly manifest: Manifest } | undefined;
  /** Copies the Raft log into the backup that is still being made, if there is one. */
  #next: LogArchiver | undefined;
  /** The last log file of that backup, which reaches the destination together with it. */
  #staged: ArchivedFile | undefined;
  /** The newest backup as it was last listed, and when all its files were. */
  #listed: { readonly archive: Archive; readonly fullyAt: number } | undefined;
  /** The backup of the last finished check. A listing lowers the lag only when its history has been compared too. */
  #checked: Newest | undefined;
  /** The last entry that a restore would have, according to the last listing. No archiver's word counts here. */
  #confirmed = 0;
  #confirmedAt = 0;
  /** The furthest entry that the log of the newest backup is known to have had. */
  #reached = 0;
  /** When this member had applied which entry, by `Clock.now`. */
  #applied = new Timeline();
  /** Since when this member has had data to back up; undefined = it has none. */
  #hasDataSince: number | undefined;
  /** Up to which entry the leader may have acknowledged writes when, in ms since 1970. */
  readonly #acknowledged = new Timeline();
  /** The last verdict on the archive, and where its log ended then. A process that has just started has none. */
  #judged: { readonly verdict: LogVerdict; readonly end: number } | undefined;
  #checkAt = 0;
  /** When the destination last answered a check, and why it has not since, or `NO_PROBLEM`. */
  #answer = { at: 0, failure: NO_PROBLEM };
  /** Set while this member cannot continue the log of the newest backup. It `isLost` if a later check finds the same. */
  #stall: { readonly why: string; readonly since: number; readonly isLost: boolean } | undefined;

  constructor(options: LogSupervisorOptions) {
    this.#options = options;
  }

  get #now(): number {
    return this.#options.platform.clock.now();
  }

  get isArchiving(): boolean {
    return this.#current !== undefined;
  }

  /**
   * A restore has all writes that were acknowledged before this time, in ms since 1970. Undefined if this node is not
   * the one that archives the log.
   */
  get archivedUntil(): number | undefined {
    if (this.#current === undefined) return undefined;
    const { archiver, manifest } = this.#current;
    return this.#acknowledged.completeAt(restorableIndex(manifest, archiver.shipped));
  }

  /**
   * Age of the oldest entry that this member has applied and that the destination has not been seen to have. It is
   * never too low, except that it counts from this member's start at most. Undefined if this member has no data.
   */
  get lagMs(): number | undefined {
    return this.#lagBehind(this.#confirmed);
  }

  /** The last entry that the destination has been seen to have; 0 = none. */
  get confirmedIndex(): number {
    return this.#confirmed;
  }

  #lagBehind(saved: number): number | undefined {
    if (this.#hasDataSince === undefined) return undefined;
    if (this.#applied.index <= saved) return 0;
    return this.#now - (this.#applied.completeAt(saved) ?? this.#hasDataSince);
  }

  /** Name of the newest backup if no more Raft entries can be added to it, so that only a new one saves later writes. */
  get lostIn(): string | undefined {
    return this.#stall?.isLost === true ? this.#newest?.name : undefined;
  }

  /** Message for the operator on why writes do not reach the backups, or `NO_PROBLEM`. */
  get problem(): string {
    const { lagMs, lostIn } = this;
    if (lagMs === undefined) return NO_PROBLEM;
    const isLate = lagMs > LAG_MAX_MS;
    if (this.#newest === undefined) return isLate ? NO_BACKUP_YET : NO_PROBLEM;
    const { at, failure } = this.#answer;
    const isSilent = this.#now - Math.max(at, this.#hasDataSince ?? 0) > LAG_MAX_MS;
    if (!isLate && !isSilent && lostIn === undefined) return NO_PROBLEM;
    const isChecked = this.#listed !== undefined && this.#checked === this.#newest;
    const hasCause = this.#stall !== undefined || failure !== NO_PROBLEM || isSilent;
    if (!isChecked && !hasCause) return NOT_CHECKED_YET;
    const why =
      (this.#stall && `${this.#stall.why}. A new backup will be made`) ||
      this.#current?.archiver.problem ||
      failure ||
      `${this.#options.storage.url} does not answer, is too slow, or is still catching up after a failure`;
    return `log archiving for the backup ${this.#newest.name} has stopped: ${why}`;
  }

  /** Call this every second, with this member's applied index at the time `at`; undefined = it has no data to save. */
  noteApplied(index: number | undefined, at: number): void {
    if (index === undefined) {
      this.#hasDataSince = undefined;
      this.#applied = new Timeline();
    } else {
      this.#hasDataSince ??= at;
      this.#applied.note(index, at);
    }
  }

  /**
   * Notes the leader's index, from an answer to a question that was asked at `askedAt`, in ms since 1970. This member's
   * own log is no such evidence, since the member may be cut off. A C leader reports the index 0.
   */
  noteAcknowledged(index: number, askedAt: number): void {
    this.#acknowledged.note(Math.max(index, this.#applied.index), askedAt);
  }

  /** Names the newest backup. `isOurs` is true if this node made it. */
  follow(name: string, isOurs: boolean): void {
    if (name === this.#newest?.name) return;
    this.#newest = { name, isOurs };
    this.#listed = undefined;
    this.#reached = 0;
    this.#stall = undefined;
    this.#checkAt = 0;
    this.#answer = { at: this.#now, failure: NO_PROBLEM };
  }

  /** Starts copying Raft entries into an unfinished backup. Resolves to the point after which the copy begins. */
  async begin(staged: string, signal: AbortSignal): Promise<LogPiece> {
    await this.drop();
    const { storage, platform, readLog } = this.#options;
    const start = must(await unlessAborted(readLog(undefined), signal));
    const staging: LogStorage = {
      write: async (folder, file, bytes) => {
        await platform.writeLog(folder, file, encryptedBytes(bytes, storage.encryptionKey));
        this.#staged = recordOf(file, bytes);
        await this.#options.recordArchived({ file: this.#staged, stage: 'begun' });
      },
      // A staged file is written only once, so there are no earlier versions.
      remove: () => Promise.resolve(),
    };
    this.#next = new LogArchiver(start.last, readLog, platform);
    this.#next.start(staging, staged, true);
    return start;
  }

  /** Stages the entries up to `index`, and stops writing to the staging directory, which is about to be published. */
  async settle(index: number): Promise<void> {
    await this.#next?.pause(index);
  }

  /** Call this when a new backup is complete. From then on, Raft entries are copied to it, not to the previous one. */
  async published(manifest: Manifest): Promise<void> {
    const name = backupName(manifest);
    const archiver = must(this.#next);
    this.#next = undefined;
    const staged = this.#staged;
    if (staged !== undefined && staged.last > manifest.index)
      void this.#options.recordArchived({ file: staged, stage: 'confirmed' });
    this.follow(name, true);
    this.#judged = { verdict: 'own', end: manifest.index };
    this.#confirmedAt = this.#now;
    archiver.start(this.#storageFor(archiver, manifest), name);
    const old = this.#current;
    this.#current = { archiver, manifest };
    await old?.archiver.finish(FINISH_MS);
  }

  /**
   * Copies Raft entries into the previous backup (`name`) if it does not reach `index`, where the new backup begins.
   * Entries are missing there if the member that was copying them has stopped.
   */
  async complete(name: string, index: number, signal: AbortSignal): Promise<void> {
    const found = await readArchive(this.#options.storage, name, signal);
    if (typeof found === 'string' || this.#lacksKey(found) || endOf(found).last >= index) return;
    await this.#resume(found).finish(FINISH_MS);
  }

  /** Stops copying Raft entries into the unfinished backup, for example because that backup has failed. */
  async drop(): Promise<void> {
    const archiver = this.#next;
    this.#next = undefined;
    await archiver?.finish(0);
  }

  async close(): Promise<void> {
    await this.drop();
    await this.#stop(FINISH_MS);
  }

  get isCheckDue(): boolean {
    return this.#now >= this.#checkAt;
  }

  /**
   * Lists the newest backup, and starts or stops copying the Raft log on this node as needed. `isAlone` is true if no
   * other member has the log. Throws the read errors of the storage.
   */
  async check(isAlone: boolean, signal: AbortSignal): Promise<void> {
    const newest = this.#newest;
    if (newest === undefined) return;
    this.#checkAt = this.#now + CHECK_MS;
    if (this.#current?.archiver.folder !== newest.name) await this.#stop(FINISH_MS);
    const wasListed = this.#listed !== undefined;
    const shipped = this.#current?.archiver.shipped ?? 0;
    const found = await this.#list(newest, shipped, signal);
    const isMakersOnly = typeof found === 'string' ? found === 'missing' : this.#lacksKey(found);
    // The backup's maker may be keeping it up to date, on a disk of its own or with a key of its own.
    const mayBeElsewhere = isMakersOnly && !newest.isOurs;
    const makersTime = mayBeElsewhere ? await this.#options.archivedElsewhereUntil() : undefined;
    const isElsewhere = makersTime !== undefined;
    const isFirstTurn = !wasListed && (newest.isOurs || isAlone);
    const applied = this.#applied.index;
    const restorable = typeof found === 'string' ? 0 : await this.#restorable(found, signal);
    const isProven = typeof found !== 'string' && (await this.#judge(found, isFirstTurn, signal));
    if (this.#newest !== newest || signal.aborted) return;
    this.#checked = newest;
    const verdict = this.#judged?.verdict;
    if (typeof found !== 'string') {
      this.#confirmedAt = this.#now;
      if (verdict === 'own') this.#confirmed = restorable;
      else if (verdict === 'pending') this.#confirmed = Math.min(restorable, applied);
      else this.#confirmed = verdict === 'foreign' ? 0 : Math.min(restorable, this.#confirmed);
      this.#reached = Math.max(this.#reached, shipped, endOf(found).last);
    } else if (isElsewhere && !wasListed) {
      const behindMs = this.#options.platform.clock.wallMs() - makersTime;
      this.#confirmed = this.#applied.neededFor(this.#now - behindMs);
    } else if (found !== 'missing' || newest.isOurs || wasListed) this.#confirmed = 0;
    const isDue = isProven && ((this.lagMs ?? 0) > TAKE_OVER_MS || isFirstTurn);
    const wasArchiving = this.isArchiving;
    const stopping = this.#steerArchiver(found, shipped, isDue);
    this.#noteObstacle(isElsewhere ? undefined : this.#obstacle(found, newest), isAlone);
    const isDeciding = this.#stall?.isLost === false || this.isArchiving !== wasArchiving;
    // During a long outage, more requests would not help.
    const isFallingBehind = (this.lagMs ?? 0) > USUAL_LAG_MS && this.problem === NO_PROBLEM;
    if (isDeciding || isFallingBehind) this.#checkAt = this.#now + RECHECK_MS;
    await stopping;
  }

  /**
   * Returns the last entry that a restore is known to have. If the maker of a backup was held up while publishing it, the
   * log in the previous folder reaches further for a while, and a restore reads that too.
   */
  async #restorable(found: Archive, signal: AbortSignal): Promise<number> {
    const { manifest } = found;
    const inFolder = restorableIndex(manifest, endOf(found).last);
    if (inFolder >= this.#confirmed) return inFolder;
    const folders = await this.#options.storage.folders(signal).catch(() => []);
    const { chain, hasGap } = logOf(foldersOfCluster(folders, manifest.cluster), manifest);
    const end = chain.at(-1);
    if (end === undefined || hasGap) return inFolder;
    return Math.min(this.#confirmed, restorableIndex(manifest, end.last));
  }

  /**
   * Compares the archive with this member's history if there is a reason to (LINE). Returns true if that has just shown
   * that this member may continue the log.
   */
  async #judge(found: Archive, isFirstTurn: boolean, signal: AbortSignal): Promise<boolean> {
    if (this.#hasDataSince === undefined) return false;
    const end = endOf(found).last;
    const before = this.#judged;
    const archiver = this.#current?.archiver;
    const lagMs = this.#lagBehind(restorableIndex(found.manifest, end)) ?? 0;
    const mayResume = archiver === undefined && (isFirstTurn || lagMs > TAKE_OVER_MS);
    // A virtual machine can be reverted with its memory, and so without a restart.
    const isUnexpected =
      end > Math.max(this.#applied.index, this.#acknowledged.index) ||
      archiver?.isSurpassed(endOf(found)) === true;
    const isTrusted =
      before?.verdict === 'own' && !isUnexpected && this.#now - this.#confirmedAt < UNWATCHED_MS;
    if (isTrusted && !mayResume) return false;
    const verdict = await this.#noting(this.#options.judgeLineOf(found.name, signal));
    // A backup that this member has published meanwhile is better evidence.
    if (this.#judged !== before) return false;
    // An earlier proof still holds when the entries are compacted. And a log grows only by a member that has a proof.
    const hasGrown = before?.verdict === 'unknown' && end > before.end;
    const isOwn = verdict === 'own' || (verdict === 'unknown' && (isTrusted || hasGrown));
    this.#judged = { verdict: isOwn ? 'own' : verdict, end };
    return isOwn;
  }

  /** Notes whether the destination has answered. */
  async #noting<T>(call: Promise<T>): Promise<T> {
    const answer = await call.catch((error: unknown) => {
      this.#answer = { ...this.#answer, failure: messageOf(error) };
      throw error;
    });
    this.#answer = { at: this.#now, failure: NO_PROBLEM };
    return answer;
  }

  async #list(newest: Newest, shipped: number, signal: AbortSignal): Promise<Archive | NoArchive> {
    const { storage } = this.#options;
    const startedAt = this.#now;
    const { archive: known, fullyAt = startedAt } = this.#listed ?? {};
    const isFull = known === undefined || known.hasGap || startedAt - fullyAt >= FULL_CHECK_MS;
    const expected = Math.max(shipped, this.#applied.neededFor(startedAt - USUAL_LAG_MS));
    const listing = isFull
      ? readArchive(storage, newest.name, signal, known?.manifest)
      : extendArchive(storage, known, expected, signal);
    const found = await this.#noting(listing);
    if (this.#newest === newest) {
      const listedAt = isFull ? startedAt : fullyAt;
      this.#listed = typeof found === 'string' ? undefined : { archive: found, fullyAt: listedAt };
    }
    return found;
  }

  /** Starts this member's archiver if it `isDue`, or stops it. It had stored the entry `shipped` before the listing. */
  async #steerArchiver(found: Archive | NoArchive, shipped: number, isDue: boolean): Promise<void> {
    const archiver = this.#current?.archiver;
    if (typeof found === 'string' || this.#judged?.verdict === 'foreign')
      return await this.#stop(0);
    const end = endOf(found);
    if (archiver === undefined) {
      if (!isDue || this.#hasDataSince === undefined || this.#lacksKey(found)) return;
      this.#current = { archiver: this.#resume(found), manifest: found.manifest };
      return;
    }
    const isSurpassed = archiver.shipped === shipped && archiver.isSurpassed(end);
    // If files have vanished, a later check starts again at the gap.
    if (end.last < shipped || isSurpassed) await this.#stop(0);
  }

  async #stop(withinMs: number): Promise<void> {
    const archiver = this.#current?.archiver;
    this.#current = undefined;
    await archiver?.finish(withinMs);
  }

  /** Starts writing the log of a backup, from where it ends. */
  #resume(archive: Archive): LogArchiver {
    const { readLog, platform } = this.#options;
    const archiver = new LogArchiver(endOf(archive).last, readLog, platform);
    archiver.start(this.#storageFor(archiver, archive.manifest, archive.last), archive.name);
    return archiver;
  }

  /** `continued` is the file after which the archiver takes the log over from another one. */
  #storageFor(archiver: LogArchiver, { keyId }: Manifest, continued?: LogFile): LogStorage {
    const { storage } = this.#options;
    // The log gets the key of its backup, even if that is no longer this member's first key. Otherwise the backup would
    // need two keys, and its manifest would not say so.
    const key = keyId === undefined ? undefined : keyWithId(storage.encryptionKey, keyId);
    return {
      write: async (folder, file, bytes, signal) => {
        const record = recordOf(file, bytes);
        await this.#options.recordArchived({ file: record, stage: 'begun' });
        await this.#checkNotOvertaken(archiver, file, continued, must(signal));
        await storage.write(folder, file, bytes, signal, key);
        void this.#options.recordArchived({ file: record, stage: 'confirmed' });
      },
      remove: (folder, files, signal) => storage.remove(folder, files, signal),
    };
  }

  /**
   * Throws if `file` might overlap files of another history (LINE). An archiver whose virtual machine was reverted with
   * its memory has no other sign of that.
   */
  async #checkNotOvertaken(
    archiver: LogArchiver,
    file: string,
    continued: LogFile | undefined,
    signal: AbortSignal,
  ): Promise<void> {
    const { storage, judgeLineOf } = this.#options;
    const { first, folder } = must(parseLogFileName(archiver.folder, file));
    // The previous archiver may have gone on with its file, which then has the same entries under an earlier name.
    const starts = continued?.last === first - 1 ? [continued.first, first] : [first];
    const [after] = starts.map((start) => `log-${start}-`).sort();
    const isInDoubt = await storage.folder(folder, signal, after).then(
      // The other history may also have removed this backup.
      (listed) => !listed || logFilesIn(listed).some((each) => archiver.isOvertakenBy(each)),
      ignoreUnreadable,
    );
    if (isInDoubt && (await judgeLineOf(folder, signal)) !== 'own') throw new Error(OVERTAKEN);
  }

  #lacksKey({ manifest: { keyId } }: Archive): boolean {
    const { encryptionKey } = this.#options.storage;
    return keyId !== undefined && keyWithId(encryptionKey, keyId) === undefined;
  }

  #obstacle(found: Archive | NoArchive, { isOurs }: Newest): Obstacle | undefined {
    const { url } = this.#options.storage;
    if (found === 'unwanted')
      return { why: 'that backup was made with --backup-log off', isOwn: false };
    if (found === 'damaged')
      return { why: `files of that backup in ${url} are missing or damaged`, isOwn: false };
    if (found === 'missing' && isOurs) {
      const why = `that backup is missing from ${url}; unless you have changed the destination, check that the backup disk is mounted there`;
      return { why, isOwn: false };
    }
    if (found === 'missing') return { why: NOT_FOUND_HERE, isOwn: true };
    if (found.hasGap || endOf(found).last < this.#reached)
      return { why: `a log file of that backup is missing from ${url}`, isOwn: false };
    if (this.#lacksKey(found))
      return (this.lagMs ?? 0) > TAKE_OVER_MS ? { why: LACKS_KEY, isOwn: true } : undefined;
    const archiver = this.#current?.archiver;
    if (archiver === undefined && this.#judged?.verdict === 'unknown')
      return { why: NOT_COMPARABLE, isOwn: true };
    if (archiver?.isBroken !== true) return undefined;
    return { why: `${archiver.problem}, ${WHY_COMPACTED}`, isOwn: true };
  }

  /** One listing is not enough to give a backup up, since a listing in several pages can miss a file that is renamed. */
  #noteObstacle(obstacle: Obstacle | undefined, isAlone: boolean): void {
    const since = this.#stall?.since;
    const waitMs = obstacle?.isOwn === true && !isAlone ? OTHERS_WAIT_MS : 0;
    const isLost = since !== undefined && this.#now - since >= waitMs;
    this.#stall = obstacle && { why: obstacle.why, since: since ?? this.#now, isLost };
  }
}

const NO_BACKUP_YET =
  'the databases are not backed up yet, because the first backup has not finished';
const NOT_CHECKED_YET =
  'writes have waited for a new backup for more than 30 s. It has just been made, and this member is checking it';
const NOT_FOUND_HERE =
  'this member cannot find that backup, and the member that made it is no longer archiving the log';
export const LACKS_KEY = `this member lacks the encryption key of that backup; give all members the same ${settingNamed('--backup-key-file', 'backup.encryptionKey')}`;
const OVERTAKEN = 'the archived log has entries that this member cannot find in its own log';
export const NOT_COMPARABLE =
  'this member cannot compare the last archived entries with its log, because they cannot be read or were compacted away';
const WHY_COMPACTED =
  'because the backup destination was unavailable or is too slow for the write load, or because the cluster was recovered';
