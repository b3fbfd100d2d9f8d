import type { NodeStatusReport } from '../../client/index.ts';
import {
  type BackupReport,
  CLAIMS_DATABASE,
  type Clock,
  ignore,
  messageOf,
  QuorateError,
  settingNamed,
  waitAtMost,
} from '../../common/base/index.ts';
import { sleep } from '../../common/platform/index.ts';
import type { NodeStatus } from '../../core/node/index.ts';
import { keyIdsOf } from '../storage/encrypted-files.ts';
import { branchFor } from '../storage/line-listing.ts';
import { backupName, type Manifest, timeOfBackup } from '../storage/manifest.ts';
import { findManifest } from '../storage/storage.ts';
import { NO_PROBLEM, NONE_RECORDED } from './absent.ts';
import { BackupReporter } from './backup-reporter.ts';
import { type Claim, type ClaimResult, Claims, extraPeriod, type LastBackup } from './claims.ts';
import { canAdopt, isCausedByClock, manifestsOf } from './earlier-backups.ts';
import { type ChosenLine, HistoryCheck } from './history-check.ts';
import { LineWatch } from './line-watch.ts';
import { LogSupervisor } from './log-supervisor.ts';
import {
  type BackupContext,
  hasData,
  makeBackup,
  savedDatabases,
  stagingKey,
} from './make-backup.ts';
import { differingKeeps, type KeepSetting } from './member-keeps.ts';
import { NO_MEMBER_HAS_KEY, refuseMissingKey } from './missing-key.ts';
import { MountCheck } from './mount-check.ts';
import { NewestWatch } from './newest-watch.ts';
import { Retention } from './retention.ts';
import { BackupSurvey } from './survey.ts';
import { Timetable } from './timetable.ts';
import { BackupVerifier } from './verifier.ts';

/** Interval at which a member notes its applied index, updates its status, and looks whether a backup is due. */
const TICK_MS = 1_000;
/** Interval at which the archiving member asks the leader how far the log has come. */
const WATCH_MS = 2_000;
/** Interval at which a member asks again about a backup that is due, and which it cannot make now. */
const CHECK_MS = 10_000;
/** Heartbeat interval of the member making a backup. After `STALE_MS` without a heartbeat, another takes over. */
const HEARTBEAT_MS = 5_000;
const STALE_MS = 45_000;
/**
 * Delay before this node retries a failed backup. It doubles with each failure, up to `RETRY_MS_CHEAP`. If an attempt
 * takes long, and so burdens the node, it doubles up to `RETRY_FACTOR` times that long, but never beyond `RETRY_MS_MAX`.
 */
const RETRY_MS = 10_000;
const RETRY_MS_CHEAP = 20_000;
const RETRY_FACTOR = 10;
const RETRY_MS_MAX = 600_000;
/**
 * Before volunteering for a due backup, a member waits 0 to 3 times this long. The leader waits longest, and the member
 * that made the last backup waits less than others, so the same follower usually does the work.
 */
const STAGGER_MS = 1_000;
/** Time limit for recording that this node has given up its backup, so that another member can make it. */
const RELEASE_CLAIM_MS = 1_000;
/** Delay before the backup task tries again while the cluster has no leader, or no database to back up. */
const PAUSE_MS = 1_000;
/** Time limit for asking another member for its status. */
const STATUS_TIMEOUT_MS = 5_000;
/** A closing node waits at most this long for its backup to stop, since the backup storage may hang. */
const CLOSE_MS = 5_000;
const NO_BACKUPS = `no member is making the scheduled backups: this member is a spare and has no data to back up. Give the voters ${settingNamed('--backup-every', 'backup.everyMs')} and a destination as well`;
const KEY_CHANGED =
  'the backup encryption key has changed, so a new backup is being made. Keep the old key until that backup is finished';

/** Who is making a backup now, as far as this member knows. */
type Maker =
  | { readonly is: 'nobody' }
  /** `lost` signals that another member has taken the backup over. */
  | { readonly is: 'this member'; readonly period: number; readonly lost: AbortController }
  /** `since` is when the heartbeat of its claim was last seen to advance. */
  | { readonly is: 'another'; readonly claim: Claim; readonly since: number };

const NOBODY: Maker = { is: 'nobody' };

/**
 * Makes the scheduled backups of a cluster. Several members may run this task; one of them makes each backup. Its
 * activities run independently, so that a backup that takes hours, or a storage that hangs, does not hide a problem.
 */
export class BackupTask {
  readonly #options: BackupContext;
  readonly #clock: Clock;
  readonly #claims: Claims;
  readonly #timetable: Timetable;
  readonly #log: LogSupervisor | undefined;
  readonly #history: HistoryCheck;
  readonly #newest: NewestWatch;
  readonly #mount: MountCheck;
  readonly #retention: Retention;
  readonly #survey: BackupSurvey;
  readonly #verifier: BackupVerifier;
  readonly #reporter: BackupReporter;
  /**
   * Id of this member's key, until the newest backup is known to be encrypted with it. A key changes only with a
   * restart, so one check is enough, and members with different keys do not answer each other's backups for ever.
   */
  #unconfirmedKey: string | undefined;
  /** The newest value of `#unrestorable` for which no backup is outstanding any more. */
  #takenAfter = 0;
  #areSettingsRecorded = false;
  readonly #abort = new AbortController();
  readonly #running: Promise<void>;
  /** The newest backup of any member. */
  #last: LastBackup | undefined;
  /** This node's status, at most a tick old. */
  #status: NodeStatus | undefined;
  /** Number of this member's attempts that have failed since the last backup was made. */
  #failures = 0;
  /** Whether the files of a backup that this member was making before its restart have been removed. */
  #isStagingClean = false;
  /** On a spare, which has no data to back up: when it noticed that no other member makes the scheduled backups. */
  #idleSince: number | undefined;
  /** Start time of the latest schedule period that is known to need no further backup, in ms since 1970. */
  #donePeriod: number | undefined;
  #maker: Maker = NOBODY;

  constructor(options: BackupContext) {
    const { client, node, storage, schedule, platform } = options;
    this.#options = options;
    this.#clock = platform.clock;
    this.#claims = new Claims(client.database(CLAIMS_DATABASE), String(node.id), node.address);
    this.#timetable = new Timetable(options, this.#claims);
    const archivedElsewhereUntil = async (): Promise<number | undefined> =>
      (await this.#statusOf(this.#last?.address))?.backup?.loggedTo;
    this.#history = new HistoryCheck(options, this.#claims, () => this.#otherReports());
    const judgeLineOf = this.#history.judgeLineOf.bind(this.#history);
    const { readLog, recordArchived } = node;
    const log = { storage, platform, readLog, recordArchived, judgeLineOf, archivedElsewhereUntil };
    this.#log = schedule.log === false ? undefined : new LogSupervisor(log);
    const lines = new LineWatch(options, this.#claims, this.#history);
    this.#newest = new NewestWatch(options, lines);
    this.#mount = new MountCheck(storage, this.#claims);
    this.#retention = new Retention(options, (own) => this.#differingKeeps(own));
    this.#survey = new BackupSurvey(storage, platform.clock);
    this.#verifier = new BackupVerifier(storage, platform);
    this.#reporter = new BackupReporter(options, {
      supervisor: this.#log,
      history: this.#history,
      lines,
      retention: this.#retention,
      survey: this.#survey,
      verifier: this.#verifier,
    });
    this.#unconfirmedKey = keyIdsOf(storage.encryptionKey).at(0);
    this.#publishReport();
    void this.#repeat(TICK_MS, () => this.#tick());
    void this.#repeat(HEARTBEAT_MS, () => this.#heartbeat());
    void this.#repeat(WATCH_MS, (signal) => this.#watchLog(signal));
    void this.#repeat(WATCH_MS, (signal) => this.#verify(signal));
    void this.#repeat(WATCH_MS, (signal) => this.#watchNewest(signal));
    void this.#checkHistoryOnce();
    this.#running = this.#run();
  }

  /** Aborts a running backup and removes its files. Another member may then start that backup at once. */
  async close(): Promise<void> {
    this.#abort.abort(new QuorateError('CLOSED', 'the node is shutting down'));
    await waitAtMost(this.#clock, CLOSE_MS, this.#running);
    await this.#log?.close();
    await this.#options.client.close();
  }

  /** Runs `step` until the task is closed. Its errors are ignored: one that lasts makes the backups lag, or stop. */
  async #repeat(pauseMs: number, step: (signal: AbortSignal) => Promise<void>): Promise<void> {
    const { signal } = this.#abort;
    while (!signal.aborted) {
      await step(signal).catch(() => undefined);
      await sleep(this.#clock, pauseMs, signal).catch(() => undefined);
    }
  }

  async #run(): Promise<void> {
    const { signal } = this.#abort;
    while (!signal.aborted) {
      let pauseMs = this.#idleMs;
      try {
        pauseMs = await this.#backUpIfDue(signal);
      } catch (error) {
        // If the cause is a missing leader, a member making a backup cannot send heartbeats either. Reset its timeout.
        this.#maker = NOBODY;
        if (!signal.aborted) this.#setProblem(this.#reporter.logFailure(error, pauseMs));
      }
      await this.#removeOld(signal);
      // Errors are ignored: if the backup storage is down, the lag of the archived log shows that.
      await this.#survey.refresh(this.#lastName, signal).catch(() => undefined);
      this.#publishReport();
      await sleep(this.#clock, pauseMs, signal).catch(() => undefined);
    }
  }

  /**
   * Makes the scheduled backup if it is due and no other member is making it. Resolves to the delay before this method
   * should be called again, in ms.
   */
  async #backUpIfDue(signal: AbortSignal): Promise<number> {
    const { node, storage, schedule } = this.#options;
    const everyMs = this.#periodMs;
    if (this.#lacksKey) return await this.#leaveToOthers(signal);
    if (this.#isNothingDue) {
      this.#setProblem(NO_PROBLEM);
      return this.#untilNext();
    }
    const status = await node.status();
    if (!hasData(status)) {
      this.#reporter.eligibleSince = undefined;
      if (status.memberRole === 'spare') await this.#checkAsSpare(status, signal);
      return this.#idleMs;
    }
    this.#idleSince = undefined;
    // Check again soon if there is no database: a node that has just started has not loaded its databases yet.
    if (savedDatabases(status).length === 0) return PAUSE_MS;
    this.#reporter.eligibleSince ??= this.#clock.now();
    if (!isAlone(status) && this.#maker.is === 'nobody') {
      const rank = (status.role === 'leader' ? 2 : 0) + (this.#isLastOurs ? 0 : 1);
      await sleep(this.#clock, rank * STAGGER_MS, signal);
    }
    if (!this.#areSettingsRecorded)
      await this.#claims.recordSettings(storage.url, schedule, signal);
    this.#areSettingsRecorded = true;
    const askedAt = this.#clock.wallMs();
    const { began, now } = await this.#claims.period(everyMs, signal);
    this.#reporter.compareClocks(askedAt, now);
    const period = await this.#timetable.periodToClaim(began, signal);
    let taken = await this.#claims.take(period, this.#staleClaim(status), signal);
    this.#log?.noteAcknowledged(taken.index, askedAt);
    this.#setLast(taken.last);
    if (taken.last === undefined) this.#history.skip();
    if (!this.#isStagingClean) {
      await storage.removeStaged(stagingKey(taken.cluster, node)).catch(() => undefined);
      this.#isStagingClean = true;
    }
    const { last, claim } = taken;
    let isExtra = false;
    if (last !== undefined && !taken.isOurs && claim.state === 'done') {
      const extra = extraPeriod(last);
      if (await this.#hasOtherKey(last.name, signal)) {
        this.#setProblem(KEY_CHANGED);
        taken = await this.#claims.take(extra, this.#staleClaim(status), signal);
      } else if (this.#toReplace === last.name || (await this.#isOutdated(last.name, signal))) {
        isExtra = true;
        taken = await this.#claims.take(extra, this.#staleClaim(status), signal, last.name);
      }
    }
    if (taken.isOurs) return await this.#make(taken, isExtra, signal);
    this.#observeClaim(taken.claim);
    const isMade = taken.claim.state === 'done';
    if (isMade) {
      this.#failures = 0;
      this.#donePeriod = began;
    }
    if (this.#failures === 0) this.#setProblem(NO_PROBLEM);
    if (isMade && this.#isNothingDue) return this.#untilNext();
    // If the leader's clock is behind, its next period has not begun yet.
    if (isMade) return Math.min(CHECK_MS, everyMs - (now % everyMs));
    // The lag of this member grows until it hears of the first backup.
    return last === undefined ? Math.min(WATCH_MS, everyMs) : this.#idleMs;
  }

  /** Whether this member has no backup key, and has seen that the newest backup is encrypted (SEALED). */
  get #lacksKey(): boolean {
    const { keyIds = [], locked = [] } = this.#survey.findings;
    return keyIds.length === 0 && locked.some(({ name }) => name === this.#lastName);
  }

  /** Claims no backup, so that a member with a key gets it, and reports it if there is no such member. */
  async #leaveToOthers(signal: AbortSignal): Promise<number> {
    await this.#askLeader(signal);
    const hasKey = (await this.#otherReports()).some((report) => report?.keyIds?.length);
    const problem = hasKey ? NO_PROBLEM : NO_MEMBER_HAS_KEY;
    if (!hasKey && problem !== this.#reporter.problem) this.#options.log('warn', problem);
    this.#setProblem(problem);
    return this.#idleMs;
  }

  get #periodMs(): number {
    return this.#timetable.intervals.shortestMs;
  }

  get #isNothingDue(): boolean {
    const everyMs = this.#periodMs;
    const isDone = this.#donePeriod === Math.floor(this.#clock.wallMs() / everyMs) * everyMs;
    const isInDoubt = this.#unconfirmedKey !== undefined || this.#unrestorable > this.#takenAfter;
    return isDone && this.#toReplace === undefined && !isInDoubt;
  }

  /** Whether this member was started with a key that the newest backup does not have, so that a new one is needed. */
  async #hasOtherKey(newest: string, signal: AbortSignal): Promise<boolean> {
    if (this.#unconfirmedKey === undefined) return false;
    // If the backup is not here, it is on the disk of the member that made it, which does this check too.
    const isOther = await findManifest(this.#options.storage, newest, signal)
      .then((manifest) => manifest !== undefined && manifest.keyId !== this.#unconfirmedKey)
      .catch(ignore('BACKUP_DAMAGED'));
    if (isOther !== false) return true;
    this.#unconfirmedKey = undefined;
    return false;
  }

  /** The last log entry that a restore may be unable to apply, with this release or after a downgrade; 0 = none. */
  get #unrestorable(): number {
    const { mismatchIndex = 0, convertedIndex = 0 } = this.#status ?? {};
    return Math.max(mismatchIndex, this.#log === undefined ? 0 : convertedIndex);
  }

  /** Whether the newest backup may have begun before the entry `#unrestorable`, so that this member should make one now. */
  async #isOutdated(newest: string, signal: AbortSignal): Promise<boolean> {
    const index = this.#unrestorable;
    // A node whose data an entry does not fit stays before that entry until it is repaired.
    if (index <= this.#takenAfter || (this.#status?.applied ?? 0) < index) return false;
    const manifest = await findManifest(this.#options.storage, newest, signal).catch(
      ignore('BACKUP_DAMAGED'),
    );
    if (manifest === undefined || firstIndexOf(manifest) < index) return true;
    this.#takenAfter = index;
    return false;
  }

  get #hasAnything(): boolean {
    const status = this.#status;
    return status !== undefined && hasData(status) && savedDatabases(status).length > 0;
  }

  get #hasMismatch(): boolean {
    return this.#hasAnything && (this.#status?.mismatchIndex ?? 0) > this.#takenAfter;
  }

  /** Runs on a spare, which has no data. Checks that another member makes the backups, and warns if none does. */
  async #checkAsSpare({ leader }: NodeStatus, signal: AbortSignal): Promise<void> {
    // Warn about missing backups only if the leader reports databases, which a leader running C dqlite never does.
    const leaders = await this.#statusOf(leader?.address);
    if (leaders === undefined || savedDatabases(leaders).length === 0) return;
    this.#setLast((await this.#claims.state(signal)).last);
    const { longestMs } = this.#timetable.intervals;
    const isMade = this.#clock.wallMs() - timeOfBackup(this.#lastName) < 2 * longestMs;
    const now = this.#clock.now();
    this.#idleSince = isMade ? undefined : (this.#idleSince ?? now);
    const problem = now - (this.#idleSince ?? now) > STALE_MS ? NO_BACKUPS : NO_PROBLEM;
    if (problem !== NO_PROBLEM && problem !== this.#reporter.problem)
      this.#options.log('warn', problem);
    this.#setProblem(problem);
  }

  async #tick(): Promise<void> {
    const at = this.#clock.now();
    const status = await this.#options.node.status();
    this.#status = status;
    const hasAnything = this.#hasAnything;
    this.#log?.noteApplied(hasAnything ? status.applied : undefined, at);
    // A conversion must not wait for a member that has nothing to back up. A mismatch stays outstanding, since a node
    // knows of it from its start, before it has loaded its databases.
    if (!hasAnything) this.#takenAfter = Math.max(this.#takenAfter, status.convertedIndex ?? 0);
    this.#publishReport();
  }

  async #watchLog(signal: AbortSignal): Promise<void> {
    const log = this.#log;
    if (log === undefined || this.#last === undefined) return;
    const { isCheckDue, isArchiving } = log;
    // Without a leader, the backup that is known to be the newest is watched.
    if (isCheckDue || isArchiving) await this.#askLeader(signal).catch(() => undefined);
    if (!log.isCheckDue) return;
    // Every member records where the backup disk is mounted, so that it can notice later if the disk is unmounted.
    this.#reporter.missingMount = await this.#mount.check(this.#last, signal);
    if (this.#reporter.missingMount !== NO_PROBLEM) return;
    await log.check(this.#status !== undefined && isAlone(this.#status), signal);
    this.#publishReport();
  }

  async #watchNewest(signal: AbortSignal): Promise<void> {
    if (this.#last === undefined || !this.#hasAnything) return;
    await this.#newest.check(this.#last.name, this.#isWriter, signal);
  }

  /** Whether this member has made the newest backup, or archives its log. */
  get #isWriter(): boolean {
    return this.#isLastOurs || this.#log?.isArchiving === true;
  }

  /** Looks for a revert right after the start, since restores wait for that, and without a log no supervisor does it. */
  async #checkHistoryOnce(): Promise<void> {
    const { signal } = this.#abort;
    for (let pauseMs = TICK_MS; !signal.aborted;) {
      await sleep(this.#clock, pauseMs, signal).catch(() => undefined);
      if (signal.aborted || this.#last === undefined || !this.#hasAnything) continue;
      if (this.#history.stateOf(this.#last.name) === 'own') return;
      const verdict = await this.#history
        .judgeLineOf(this.#last.name, signal)
        .catch(() => this.#history.skip());
      this.#publishReport();
      if (verdict !== undefined && verdict !== 'pending') return;
      pauseMs = CHECK_MS;
    }
  }

  /** Only the members that write a backup read it back, since the others may not see the same disk. */
  async #verify(signal: AbortSignal): Promise<void> {
    const verifier = this.#verifier;
    const isDue = (): boolean => verifier.isDue && (this.#isWriter || verifier.hasDoubts);
    // A spare could not replace a damaged backup.
    if (!isDue() || this.#status === undefined || !hasData(this.#status)) return;
    // Files are also missing if a newer backup has displaced this one, or if their disk is not mounted.
    if (verifier.hasDoubts) await this.#askLeader(signal);
    this.#reporter.missingMount = await this.#mount.check(this.#last, signal);
    if (isDue() && this.#reporter.missingMount === NO_PROBLEM) await verifier.verify(signal);
    this.#publishReport();
  }

  /** Name of the recorded backup if it is damaged or not the newest, or its log cannot be continued. */
  get #toReplace(): string | undefined {
    const name = this.#lastName;
    if (this.#history.isAbandoned(name) || this.#newest.toReplace === name) return name;
    return this.#verifier.toReplace ?? this.#log?.lostIn;
  }

  /** Learns how far the log has come, and whether another member has made a backup outside the schedule. */
  async #askLeader(signal: AbortSignal): Promise<void> {
    const [known, wasMaking] = [this.#last, this.#maker.is === 'this member'];
    const askedAt = this.#clock.wallMs();
    const { last, index } = await this.#claims.state(signal);
    this.#log?.noteAcknowledged(index, askedAt);
    // The leader learns last of a backup that this member makes.
    const isOutdated = wasMaking || this.#maker.is === 'this member' || this.#last !== known;
    if (!isOutdated) this.#setLast(last);
  }

  #setLast(last: LastBackup | undefined): void {
    // Whoever has made the new backup, this member's failure to do so is over.
    if (last?.name !== this.#last?.name) {
      this.#reporter.problem = NO_PROBLEM;
      this.#reporter.missingMount = NO_PROBLEM;
    }
    this.#last = last;
    if (last === undefined) return;
    this.#log?.follow(last.name, this.#isLastOurs);
    this.#verifier.follow(last.name);
  }

  get #lastName(): string {
    return this.#last?.name ?? NONE_RECORDED;
  }

  get #isLastOurs(): boolean {
    return this.#last?.node === String(this.#options.node.id);
  }

  /** Returns undefined if the node does not answer. */
  async #statusOf(address: string | undefined): Promise<NodeStatusReport | undefined> {
    if (address === undefined) return undefined;
    const { cluster } = this.#options.client;
    return await cluster.status(address, { timeoutMs: STATUS_TIMEOUT_MS }).catch(() => undefined);
  }

  async #otherReports(): Promise<readonly (BackupReport | undefined)[]> {
    const { node } = this.#options;
    const { members } = await node.status();
    const others = members.filter(({ id, role }) => id !== node.id && role !== 'spare');
    return await Promise.all(
      others.map(async ({ address }) => (await this.#statusOf(address))?.backup),
    );
  }

  get #idleMs(): number {
    return Math.min(CHECK_MS, this.#periodMs);
  }

  #untilNext(): number {
    return Math.min(TICK_MS, this.#periodMs - (this.#clock.wallMs() % this.#periodMs));
  }

  #observeClaim(claim: Claim): void {
    const seen = this.#maker.is === 'another' ? this.#maker.claim : undefined;
    if (claim.state !== 'running') this.#maker = NOBODY;
    else if (claim.node !== seen?.node || claim.beat !== seen.beat) {
      this.#maker = { is: 'another', claim, since: this.#clock.now() };
    }
  }

  /** Returns another member's claim if its heartbeats have stopped, or if it has left the cluster, as by a recovery. */
  #staleClaim({ members }: NodeStatus): Claim | undefined {
    if (this.#maker.is !== 'another') return undefined;
    const { claim, since } = this.#maker;
    const isMember = members.some(({ id }) => String(id) === claim.node);
    return !isMember || this.#clock.now() - since > STALE_MS ? claim : undefined;
  }

  async #make(taken: ClaimResult, isExtra: boolean, closing: AbortSignal): Promise<number> {
    const { period, last } = taken;
    const lost = new AbortController();
    const signal = AbortSignal.any([closing, lost.signal]);
    this.#maker = { is: 'this member', period, lost };
    const startedAt = this.#clock.now();
    let made: Manifest;
    let line: ChosenLine;
    try {
      const missing = await this.#mount.check(last, signal);
      if (missing !== NO_PROBLEM) throw new QuorateError('FILE_FAILED', missing);
      line = await this.#history.chooseLine(taken, signal);
      const { cluster, folders } = line;
      const earlier = await manifestsOf(this.#options, line, signal);
      const newest = earlier.at(-1);
      const before = { folders, newest, recorded: last?.name };
      await refuseMissingKey(this.#options.storage, before, signal);
      // A period that is due gets a backup of its own, which then is the newest.
      const isAdopted =
        newest !== undefined &&
        (isExtra || newest.period === period) &&
        (await canAdopt(this.#options, line, newest, last?.name ?? NONE_RECORDED, signal));
      // If this fails, the removal of old backups tries again, and reports it.
      await this.#retention.makeSpace(folders, cluster, taken.index, signal).catch(() => undefined);
      const confirm = async (): Promise<void> => {
        await this.#history.confirmLine(cluster, last?.name, signal);
        await this.#confirm(period, signal);
      };
      const job = {
        ...taken,
        cluster,
        isExtra: isExtra || line.isNew || isCausedByClock(period, earlier),
        branch: await branchFor(this.#options, folders, cluster, signal),
        supervisor: this.#log,
        confirm,
      };
      made = isAdopted ? newest : await makeBackup(this.#options, job, signal);
    } catch (error) {
      this.#maker = NOBODY;
      const tookMs = this.#clock.now() - startedAt;
      const reason: unknown = signal.aborted ? signal.reason : error;
      await this.#claims.failed(period, messageOf(reason), RELEASE_CLAIM_MS).catch(() => undefined);
      if (closing.aborted) return 0;
      const longestMs = Math.min(RETRY_MS_MAX, Math.max(RETRY_MS_CHEAP, RETRY_FACTOR * tookMs));
      const pauseMs = Math.min(RETRY_MS * 2 ** this.#failures++, longestMs);
      this.#setProblem(this.#reporter.logFailure(reason, pauseMs));
      return pauseMs;
    }
    const name = backupName(made);
    // Copy any Raft entries that the previous backup lacks, so that every moment up to the new one can be restored.
    if (last !== undefined && line.isContinued) {
      await this.#log?.complete(last.name, made.index, closing).catch(() => undefined);
    }
    // Only the leader's record counts: another member may have taken this backup over, and be deleting its files.
    const record = async (): Promise<void> => {
      await this.#claims.done(period, name);
      this.#setLast((await this.#claims.state(closing)).last);
    };
    await this.#untilSuccessful(record, closing).catch(() => undefined);
    this.#maker = NOBODY;
    this.#failures = 0;
    // An extra backup has a period of its own, and follows a scheduled one that is done.
    if (period % this.#periodMs === 0) this.#donePeriod = period;
    if (made.keyId === this.#unconfirmedKey) this.#unconfirmedKey = undefined;
    await this.#removeOld(closing);
    const intervalMs = this.#timetable.intervalBefore(period, last);
    this.#reporter.noteBackup(made, this.#clock.now() - startedAt, intervalMs);
    this.#setProblem(NO_PROBLEM);
    return this.#untilNext();
  }

  /** Only the member that has made the newest backup removes old ones. */
  async #removeOld(signal: AbortSignal): Promise<void> {
    if (this.#isLastOurs) await this.#retention.apply(this.#lastName, signal);
  }

  async #differingKeeps(own: KeepSetting): Promise<readonly KeepSetting[]> {
    const { members } = this.#status ?? (await this.#options.node.status());
    return await differingKeeps(own, members, this.#claims.keeps, (each) => this.#statusOf(each));
  }

  /** While this node makes a backup, sends a heartbeat so that no other member takes over. */
  async #heartbeat(): Promise<void> {
    const maker = this.#maker;
    // If the heartbeat cannot be written, the backup continues: without a leader, no other member can take it over.
    if (maker.is === 'this member' && !(await this.#claims.beat(maker.period)))
      maker.lost.abort(takenOverError());
  }

  /** Checks with the leader, waiting for one if needed, that no other member has taken this node's backup over. */
  async #confirm(period: number, signal: AbortSignal): Promise<void> {
    const isOurs = await this.#untilSuccessful(() => this.#claims.beat(period), signal);
    if (!isOurs) throw takenOverError();
  }

  /** Repeats a call after any error, usually a missing leader, until it succeeds or the signal is aborted. */
  async #untilSuccessful<T>(call: () => Promise<T>, signal: AbortSignal): Promise<T> {
    for (;;) {
      try {
        return await call();
      } catch {
        await sleep(this.#clock, PAUSE_MS, signal);
      }
    }
  }

  #setProblem(problem: string): void {
    this.#reporter.problem = problem;
    this.#publishReport();
  }

  #publishReport(): void {
    if (this.#abort.signal.aborted) return;
    this.#reporter.publish(this.#lastName, this.#takenAfter, this.#hasMismatch);
  }
}

/** Returns the last log entry that all databases of a backup contain, and that a restore does not read. */
function firstIndexOf({ logAfter, databases }: Manifest): number {
  return logAfter ?? databases.reduce((first, { index = 0 }) => Math.min(first, index), Infinity);
}

/** Whether no other member has the data. */
function isAlone({ members }: NodeStatus): boolean {
  return members.filter(({ role }) => role !== 'spare').length <= 1;
}

function takenOverError(): QuorateError {
  return new QuorateError(
    'ABORTED',
    'another member has taken over this backup, because this node did not report its progress in time',
  );
}
