import { messageOf, must } from '../../common/base/index.ts';
import { unlessAborted } from '../../common/platform/index.ts';
import type { LogPiece } from '../../core/node/index.ts';
import { encryptedBytes, keyWithId } from '../storage/encrypted-files.ts';
import { backupName, type Manifest } from '../storage/manifest.ts';
import type { BackupStorage } from '../storage/storage.ts';
import {
  type Archive,
  endOf,
  extendArchive,
  type NoArchive,
  readArchive,
  restorableIndex,
} from './archive.ts';
import type { BackupPlatform } from './backup-platform.ts';
import { LogArchiver, type LogStorage, type ReadLog } from './log-archiver.ts';
import { Timeline } from './timeline.ts';

/** Interval at which a member lists the newest backup, and the shorter one while something seems to be wrong. */
const CHECK_MS = 10_000;
const RECHECK_MS = 2_000;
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

export interface LogSupervisorOptions {
  readonly storage: BackupStorage;
  readonly platform: Pick<BackupPlatform, 'clock' | 'gzip' | 'writeLog'>;
  readonly readLog: ReadLog;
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
  /** The newest backup as it was last listed, and when all its files were. */
  #listed: { readonly archive: Archive; readonly fullyAt: number } | undefined;
  /** The last entry that a restore would have, according to the last listing. No archiver's word counts here. */
  #confirmed = 0;
  /** The furthest entry that the log of the newest backup is known to have had. */
  #reached = 0;
  /** When this member had applied which entry, by `Clock.now`. */
  #applied = new Timeline();
  /** Since when this member has had data to back up; undefined = it has none. */
  #hasDataSince: number | undefined;
  /** Up to which entry the leader may have acknowledged writes when, in ms since 1970. */
  readonly #acknowledged = new Timeline();
  #checkAt = 0;
  /** When the destination last answered a check, and why it has not since; '' = it has not refused either. */
  #answer = { at: 0, failure: '' };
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
    if (this.#hasDataSince === undefined) return undefined;
    if (this.#applied.index <= this.#confirmed) return 0;
    return this.#now - (this.#applied.completeAt(this.#confirmed) ?? this.#hasDataSince);
  }

  /** Name of the newest backup if no more Raft entries can be added to it, so that only a new one saves later writes. */
  get lostIn(): string | undefined {
    return this.#stall?.isLost === true ? this.#newest?.name : undefined;
  }

  /** Message for the operator on why writes do not reach the backups; '' = no problem. */
  get problem(): string {
    const { lagMs, lostIn } = this;
    if (lagMs === undefined) return '';
    const isLate = lagMs > LAG_MAX_MS;
    if (this.#newest === undefined) return isLate ? NO_BACKUP_YET : '';
    const { at, failure } = this.#answer;
    const isSilent = this.#now - Math.max(at, this.#hasDataSince ?? 0) > LAG_MAX_MS;
    if (!isLate && !isSilent && lostIn === undefined) return '';
    const isUnchecked = this.#listed === undefined && this.#stall === undefined && failure === '';
    if (isUnchecked && !isSilent) return NOT_CHECKED_YET;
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
    this.#answer = { at: this.#now, failure: '' };
  }

  /** Starts copying Raft entries into an unfinished backup. Resolves to the point after which the copy begins. */
  async begin(staged: string, signal: AbortSignal): Promise<LogPiece> {
    await this.drop();
    const { storage, platform, readLog } = this.#options;
    const start = must(await unlessAborted(readLog(undefined), signal));
    const staging: LogStorage = {
      write: (folder, file, bytes) =>
        platform.writeLog(folder, file, encryptedBytes(bytes, storage.encryptionKey)),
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
    this.follow(name, true);
    archiver.start(this.#options.storage, name);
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
    if (this.#newest !== newest || signal.aborted) return;
    if (typeof found !== 'string') {
      this.#confirmed = restorableIndex(found.manifest, endOf(found).last);
      this.#reached = Math.max(this.#reached, shipped, endOf(found).last);
    } else if (isElsewhere && !wasListed) {
      const behindMs = this.#options.platform.clock.wallMs() - makersTime;
      this.#confirmed = this.#applied.neededFor(this.#now - behindMs);
    } else if (found !== 'missing' || newest.isOurs || wasListed) this.#confirmed = 0;
    const isDue = (this.lagMs ?? 0) > TAKE_OVER_MS || (!wasListed && (newest.isOurs || isAlone));
    const wasArchiving = this.isArchiving;
    const stopping = this.#steerArchiver(found, shipped, isDue);
    this.#noteObstacle(isElsewhere ? undefined : this.#obstacle(found, newest), isAlone);
    const isDeciding = this.#stall?.isLost === false || this.isArchiving !== wasArchiving;
    // During a long outage, more requests would not help.
    const isFallingBehind = (this.lagMs ?? 0) > USUAL_LAG_MS && this.problem === '';
    if (isDeciding || isFallingBehind) this.#checkAt = this.#now + RECHECK_MS;
    await stopping;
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
    const found = await listing.catch((error: unknown) => {
      this.#answer = { ...this.#answer, failure: messageOf(error) };
      throw error;
    });
    this.#answer = { at: this.#now, failure: '' };
    if (this.#newest === newest) {
      const listedAt = isFull ? startedAt : fullyAt;
      this.#listed = typeof found === 'string' ? undefined : { archive: found, fullyAt: listedAt };
    }
    return found;
  }

  /** Starts this member's archiver if it `isDue`, or stops it. It had stored the entry `shipped` before the listing. */
  async #steerArchiver(found: Archive | NoArchive, shipped: number, isDue: boolean): Promise<void> {
    const archiver = this.#current?.archiver;
    if (typeof found === 'string') return await this.#stop(0);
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
    const { storage, readLog, platform } = this.#options;
    const archiver = new LogArchiver(endOf(archive).last, readLog, platform);
    // The log gets the key of its backup, even if that is no longer this member's first key. Otherwise the backup would
    // need two keys, and its manifest would not say so.
    const { keyId } = archive.manifest;
    const key = keyId === undefined ? undefined : keyWithId(storage.encryptionKey, keyId);
    const withKey: LogStorage = {
      write: (folder, file, bytes, signal) => storage.write(folder, file, bytes, signal, key),
      remove: (folder, files, signal) => storage.remove(folder, files, signal),
    };
    archiver.start(withKey, archive.name);
    return archiver;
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
      const why = `that backup is missing from ${url}; check that the backup disk is mounted there`;
      return { why, isOwn: false };
    }
    if (found === 'missing') return { why: NOT_FOUND_HERE, isOwn: true };
    if (found.hasGap || endOf(found).last < this.#reached)
      return { why: `a log file of that backup is missing from ${url}`, isOwn: false };
    if (this.#lacksKey(found))
      return (this.lagMs ?? 0) > TAKE_OVER_MS ? { why: LACKS_KEY, isOwn: true } : undefined;
    const archiver = this.#current?.archiver;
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
const LACKS_KEY =
  'this member lacks the encryption key of that backup; give all members the same --backup-key-file';
const WHY_COMPACTED =
  'because the backup destination was unavailable or is too slow for the write load, or because the cluster was recovered';
