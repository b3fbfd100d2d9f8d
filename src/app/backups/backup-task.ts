import { setTimeout as delay } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import type { NodeStatusReport } from '../../client/index.ts';
import {
  type BackupReport,
  type Logger,
  namesText,
  QuorateError,
} from '../../common/base/index.ts';
import { systemClock } from '../../common/platform/index.ts';
import type { NodeStatus } from '../../core/node/index.ts';
import { messageOf } from '../error-code.ts';
import type { BackupSchedule } from '../options.ts';
import { missingFile } from './catalogue.ts';
import {
  besidesPeriod,
  CLAIMS_DATABASE,
  type Claim,
  Claims,
  type LastBackup,
  type Taken,
} from './claims.ts';
import { LogKeeper } from './log-keeper.ts';
import { type BackupParts, makeBackup, savedDatabases } from './make-backup.ts';
import { backupName, MANIFEST, type Manifest, parseBackupName } from './manifest.ts';
import { readManifest } from './place.ts';
import { removeOld } from './retention.ts';
import { isSealed } from './sealed-files.ts';

const KEEP = 24;
/** Pause between two looks. It limits how late a changed clock, or a new role of the node, is noticed. */
const LOOK_MS = 10_000;
/** Pause between two reports, and the silence after which another member takes over the backup. */
const REPORT_MS = 5_000;
const STALE_MS = 45_000;
/** Pause between a failure and the next attempt of the same node. It doubles with each failure. */
const RETRY_MS = 60_000;
const RETRY_MS_MAX = 600_000;
/** Minimum time between an extra backup and the backup before it. */
const BESIDES_MS = 600_000;
/**
 * Waiting time before a member claims a backup. The leader gives way to the others, and all give way to the member that
 * made the last backup.
 */
const COURTESY_MS = 1_000;
/** Time limit for releasing the claim when the node closes. */
const FAREWELL_MS = 1_000;
/** Pause if there is no leader or no database. */
const PAUSE_MS = 1_000;
/** Time limit for asking another member for its status. */
const ANSWER_MS = 5_000;
/** A backup is late if it comes this long after two periods since the last one. */
const LATE_MS = 600_000;
/** A closing node waits this long for a place that does not answer. */
const CLOSE_MS = 5_000;
/** A larger difference between two clocks causes a warning. */
const CLOCK_MS = 5_000;
const MEGABYTE = 1024 * 1024;
const NOBODY =
  'nobody makes the scheduled backups: this member cannot, because it has no data. Start the voters with --backup-every and --backup-to, too';
const PLAIN =
  'this member writes backups that everybody can read beside encrypted ones: start it with --backup-key-file, as the others. To keep backups without a key from now on, move the encrypted ones to another place';

export interface BackupTaskOptions extends BackupParts {
  readonly schedule: BackupSchedule;
  readonly log: Logger;
}

/** Makes the scheduled backups of a cluster, in turn with the other members that have the same task. */
export class BackupTask {
  readonly #options: BackupTaskOptions;
  readonly #claims: Claims;
  readonly #log: LogKeeper | undefined;
  readonly #abort = new AbortController();
  readonly #running: Promise<void>;
  #report: BackupReport = { last: '', problem: '' };
  #told: BackupReport = this.#report;
  readonly #reporting = setInterval(() => void this.#reportAll(), REPORT_MS).unref();
  /** The backup that this node makes. `lost` is aborted if another member has taken over. */
  #making: { readonly period: number; readonly lost: AbortController } | undefined;
  /** The newest backup of any member. */
  #last: LastBackup | undefined;
  /** Time since which this member knows databases and could save them. */
  #ableSince: number | undefined;
  #failures = 0;
  /** Last failure, without its time. */
  #failure = '';
  #isClockOff = false;
  /** Mount point of the place's disk at this member's last look. */
  #mountedAt: string | undefined;
  /** Problem with the mount point; '' = none. */
  #missingMount = '';
  /** Time since which this member, which cannot make backups, has known of no other member that does. */
  #idleSince: number | undefined;
  /** Newest period with a finished backup. */
  #donePeriod = 0;
  /** Another member that makes a backup, and the time of its last new report. */
  #seen: { readonly claim: Claim; readonly since: number } | undefined;

  constructor(options: BackupTaskOptions) {
    const { client, node, place, schedule } = options;
    this.#options = options;
    this.#claims = new Claims(client.database(CLAIMS_DATABASE), String(node.id), node.address);
    const isWrittenElsewhere = async (): Promise<boolean> =>
      (await this.#statusOf(this.#last?.address))?.backup?.loggedTo !== undefined;
    const log = { place, readLog: node.readLog, isWrittenElsewhere };
    this.#log = schedule.log === false ? undefined : new LogKeeper(log);
    node.tell({ backup: this.#report });
    this.#running = this.#run();
  }

  /** Stops the backup that is being made. Nothing is left of it, and another member may start at once. */
  async close(): Promise<void> {
    this.#abort.abort(new QuorateError('CLOSED', 'the node is being closed'));
    clearInterval(this.#reporting);
    await Promise.race([this.#running, delay(CLOSE_MS, undefined, { ref: false })]);
    await this.#log?.close();
    await this.#options.client.close();
  }

  async #run(): Promise<void> {
    const { signal } = this.#abort;
    while (!signal.aborted) {
      let pauseMs = this.#restMs;
      try {
        pauseMs = await this.#look(signal);
      } catch (error) {
        // Without a leader, the member that makes the backup could not report either, so its time starts again.
        this.#seen = undefined;
        if (!signal.aborted) this.#failed(error, pauseMs);
      }
      // If the place does not answer, the member that writes there reports it.
      await this.#lookAtLog(signal).catch(() => undefined);
      await delay(pauseMs, undefined, { signal }).catch(() => undefined);
    }
  }

  /**
   * Makes the backup of this period if it is missing and no other member makes it. Resolves to the pause before the
   * next look.
   */
  async #look(signal: AbortSignal): Promise<number> {
    const isLogLost = this.#log?.isLost === true;
    const { everyMs, keep = KEEP } = this.#options.schedule;
    const isDone = this.#donePeriod === Math.floor(Date.now() / everyMs) * everyMs;
    if (isDone && !isLogLost) return this.#untilNext();
    const status = await this.#options.node.status();
    const hasData = status.memberRole === 'voter' || status.memberRole === 'stand-by';
    if (!hasData || status.quarantined) {
      this.#ableSince = undefined;
      if (status.memberRole === 'spare') await this.#lookAtOthers(status, signal);
      return this.#restMs;
    }
    this.#idleSince = undefined;
    // A node that has just started does not know its databases yet.
    if (savedDatabases(status).length === 0) return PAUSE_MS;
    this.#ableSince ??= systemClock.now();
    const others = status.members.filter(({ role }) => role !== 'spare').length - 1;
    if (others > 0 && this.#seen === undefined) {
      const places = (status.role === 'leader' ? 2 : 0) + (this.#isLastOurs ? 0 : 1);
      await delay(places * COURTESY_MS, undefined, { signal });
    }
    const askedAt = Date.now();
    const { began: period, now } = await this.#claims.period(everyMs, signal);
    this.#compareClocks(askedAt, now);
    let taken = await this.#claims.take(period, this.#staleClaim(), signal);
    let making = period;
    const { last, claim } = taken;
    const needsExtra = isLogLost && !taken.isOurs && claim.state === 'done';
    if (needsExtra && last !== undefined && Math.abs(now - timeOf(last.name)) >= BESIDES_MS) {
      making = besidesPeriod(last);
      taken = await this.#claims.take(making, this.#staleClaim(), signal, [last.name, keep]);
    }
    this.#last = last;
    if (taken.isOurs) {
      this.#seen = undefined;
      return await this.#make(making, taken, signal);
    }
    this.#note(taken.claim);
    const isMade = taken.claim.state === 'done';
    if (isMade) {
      this.#failures = 0;
      this.#donePeriod = period;
    }
    this.#tell(last?.name ?? '', this.#failures > 0 ? this.#report.problem : '');
    return isMade ? this.#untilNext() : this.#restMs;
  }

  /** Checks for a spare, which has no data, that another member makes the backups, and reports if none does. */
  async #lookAtOthers({ leader }: NodeStatus, signal: AbortSignal): Promise<void> {
    // C nodes do not report their databases.
    const leaders = await this.#statusOf(leader?.address);
    if (leaders === undefined || savedDatabases(leaders).length === 0) return;
    const { name = '' } = (await this.#claims.last(signal)) ?? {};
    const isMade = Date.now() - timeOf(name) < 2 * this.#options.schedule.everyMs;
    const now = systemClock.now();
    this.#idleSince = isMade ? undefined : (this.#idleSince ?? now);
    const problem = now - (this.#idleSince ?? now) > STALE_MS ? NOBODY : '';
    if (problem !== '' && problem !== this.#report.problem) this.#options.log('warn', problem);
    this.#tell(name, problem);
  }

  /** Compares this clock with the leader's. A restore to a moment uses the times of the member that writes the log. */
  #compareClocks(askedAt: number, leaders: number): void {
    // The leader answered at some time between the question and now.
    const aheadMs = Math.max(0, askedAt - leaders) + Math.min(0, Date.now() - leaders);
    const isOff = Math.abs(aheadMs) > CLOCK_MS;
    if (isOff && !this.#isClockOff) {
      const seconds = Math.round(Math.abs(aheadMs) / 1_000);
      this.#options.log(
        'warn',
        `the clock of this computer is ${seconds} s ${aheadMs > 0 ? 'ahead of' : 'behind'} that of the leader: set both, or a restore --at may miss its moment by as much`,
      );
    }
    this.#isClockOff = isOff;
  }

  async #lookAtLog(signal: AbortSignal): Promise<void> {
    if (this.#log === undefined || this.#report.last === '' || signal.aborted) return;
    // Another member may have made an extra backup.
    this.#last = await this.#claims.last(signal);
    if (this.#last === undefined) return;
    const { name } = this.#last;
    if (name !== this.#report.last) this.#tell(name, this.#report.problem);
    // Each member learns the mount point while the disk is mounted.
    this.#missingMount = await this.#lookForMount(this.#last, signal);
    if (this.#missingMount !== '') return;
    const { applied } = await this.#options.node.status();
    await this.#log.look(name, this.#isLastOurs, applied, signal);
  }

  get #isLastOurs(): boolean {
    return this.#last?.node === String(this.#options.node.id);
  }

  /** Returns undefined if the node does not answer. */
  async #statusOf(address: string | undefined): Promise<NodeStatusReport | undefined> {
    if (address === undefined) return undefined;
    const { cluster } = this.#options.client;
    return await cluster.status(address, { timeoutMs: ANSWER_MS }).catch(() => undefined);
  }

  get #restMs(): number {
    return Math.min(LOOK_MS, this.#options.schedule.everyMs);
  }

  #untilNext(): number {
    const { everyMs } = this.#options.schedule;
    return Math.min(LOOK_MS, everyMs - (Date.now() % everyMs));
  }

  #note(claim: Claim): void {
    const { node, beat } = this.#seen?.claim ?? {};
    if (claim.state !== 'running') this.#seen = undefined;
    else if (claim.node !== node || claim.beat !== beat) {
      this.#seen = { claim, since: systemClock.now() };
    }
  }

  #staleClaim(): Claim | undefined {
    const { claim, since = 0 } = this.#seen ?? {};
    return systemClock.now() - since > STALE_MS ? claim : undefined;
  }

  async #make(period: number, taken: Taken, closing: AbortSignal): Promise<number> {
    const { cluster, claim, last, index } = taken;
    const { log, node } = this.#options;
    const lost = new AbortController();
    const signal = AbortSignal.any([closing, lost.signal]);
    this.#making = { period, lost };
    const startedAt = systemClock.now();
    let made: Manifest;
    try {
      const missing = await this.#lookForMount(last, signal);
      if (missing !== '') throw new QuorateError('FILE_FAILED', missing);
      const earlier = claim.beat === 0 ? undefined : await this.#find(period, cluster, signal);
      const confirm = (): Promise<void> => this.#confirm(period, signal);
      const job = { cluster, period, index, keeper: this.#log, confirm };
      made = earlier ?? (await makeBackup(this.#options, job, signal));
    } catch (error) {
      this.#making = undefined;
      const reason: unknown = signal.aborted ? signal.reason : error;
      await this.#claims.failed(period, messageOf(reason), FAREWELL_MS).catch(() => undefined);
      if (closing.aborted) return 0;
      this.#failures++;
      const pauseMs = Math.min(RETRY_MS * 2 ** (this.#failures - 1), RETRY_MS_MAX);
      this.#failed(reason, pauseMs, last?.name);
      return pauseMs;
    }
    const name = backupName(made);
    // If the old log stays incomplete, moments between the two backups cannot be restored.
    if (last !== undefined) {
      await this.#log?.complete(last.name, made.index, closing).catch(() => undefined);
    }
    // No other member writes to the place while this node holds the claim.
    const problem = await this.#removeOld(made, closing);
    await untilAnswered(() => this.#claims.done(period, name), closing).catch(() => undefined);
    this.#making = undefined;
    this.#failures = 0;
    this.#donePeriod = period;
    this.#last = { name, node: String(node.id), address: node.address, period };
    const bytes = made.databases.reduce((sum, database) => sum + database.bytes, 0);
    const megabytes = Number((bytes / MEGABYTE).toFixed(1));
    const ms = Math.round(systemClock.now() - startedAt);
    const databases = made.databases.length;
    const deletedMeanwhile = made.deleted && namesText(made.deleted);
    log('info', 'backup made', { name, databases, megabytes, ms, deletedMeanwhile });
    this.#tell(name, problem);
    return this.#untilNext();
  }

  /**
   * Checks that the disk of the place is mounted. Without the disk its directory looks like a new place, and backups
   * would fill the disk below it. Returns '' if all is well.
   */
  async #lookForMount(last: LastBackup | undefined, signal: AbortSignal): Promise<string> {
    const { place } = this.#options;
    if (place.mount === undefined) return '';
    const point = await place.mount();
    const before = this.#mountedAt ?? (await this.#claims.mountOf(place.url, signal)) ?? point;
    const isGone = before.length > point.length && before.startsWith(point);
    // If the old backups are there too, somebody has moved them, and new ones belong there as well.
    const isMoved = isGone && last !== undefined && (await place.folder(last.name, signal));
    if (isGone && !isMoved) {
      return `no disk is mounted at ${before}, as there was for earlier backups: mount it. To keep backups on this disk from now on, copy the newest one there, or name another directory`;
    }
    if (point !== this.#mountedAt) await this.#claims.noteMount(place.url, point, signal);
    this.#mountedAt = point;
    return '';
  }

  /** Returns the problem with the older backups, or ''. The new backup is valid in any case. */
  async #removeOld(made: Manifest, closing: AbortSignal): Promise<string> {
    const { place, schedule, log } = this.#options;
    let problem = '';
    try {
      const older = await removeOld(place, made, schedule.keep ?? KEEP, closing);
      if (place.encryptionKey === undefined && older.some(isSealed)) problem = PLAIN;
    } catch (error) {
      if (!closing.aborted) problem = `old backups cannot be removed: ${messageOf(error)}`;
    }
    if (problem !== '') log('warn', problem);
    return problem;
  }

  /** Finds a finished backup of this period that no member could record. */
  async #find(period: number, cluster: string, signal: AbortSignal): Promise<Manifest | undefined> {
    const { place } = this.#options;
    for (const folder of await place.folders(signal).catch(() => [])) {
      const { name, files } = folder;
      const { time = 0, cluster: its } = parseBackupName(name) ?? {};
      if (its !== cluster || time < period || !files.has(MANIFEST)) continue;
      // A backup with an unreadable manifest does not count.
      const manifest = await readManifest(place, name, signal).catch(() => undefined);
      if (manifest?.period === period && !missingFile(folder, manifest)) return manifest;
    }
    return undefined;
  }

  /** Reports how far this node is: to its own status, and to the other members while it makes a backup. */
  async #reportAll(): Promise<void> {
    this.#tellAll();
    const making = this.#making;
    if (making === undefined) return;
    // Without a leader, no other member can take over either.
    const isOurs = await this.#claims.beat(making.period).catch(() => true);
    if (!isOurs) making.lost.abort(overtaken());
  }

  /** Waits until a leader confirms that this node still holds the claim. */
  async #confirm(period: number, signal: AbortSignal): Promise<void> {
    const isOurs = await untilAnswered(() => this.#claims.beat(period), signal);
    if (!isOurs) throw overtaken();
  }

  #failed(error: unknown, pauseMs: number, last = this.#report.last): void {
    const problem = `the backup to ${this.#options.place.url} failed: ${messageOf(error)}`;
    if (problem !== this.#failure || pauseMs >= RETRY_MS) {
      this.#options.log('warn', `${problem}. Next attempt in ${Math.round(pauseMs / 1_000)} s`);
    }
    this.#failure = problem;
    // The message gives its time, since somebody may read it after the cause is solved.
    const [failedAt, nextAt] = [0, pauseMs].map((ms) => new Date(Date.now() + ms).toISOString());
    this.#tell(last, `${problem}. That was at ${failedAt}; the next attempt follows at ${nextAt}`);
  }

  #tell(last: string, problem: string): void {
    this.#report = { last, problem };
    this.#tellAll();
  }

  /**
   * Reports a late backup. A place that does not answer causes no failure: the member with the claim waits, and so do
   * the others. '' = the newest backup is young enough.
   */
  get #lateness(): string {
    const { place, schedule } = this.#options;
    const ableMs = systemClock.now() - (this.#ableSince ?? Number.POSITIVE_INFINITY);
    const lateMs = Math.min(Date.now() - timeOf(this.#report.last), ableMs) - 2 * schedule.everyMs;
    if (lateMs < LATE_MS) return '';
    return `no backup was finished for more than two periods: check whether ${place.url} answers and is fast enough`;
  }

  /** Reports the state of backups and log together. */
  #tellAll(): void {
    const { last, problem: failure } = this.#report;
    const problem = failure || this.#lateness;
    const { currentTo: loggedTo, problem: writing = '' } = this.#log ?? {};
    const logProblem = this.#missingMount || writing;
    const told = { last, problem: problem || logProblem, ...(loggedTo && { loggedTo }) };
    if (isDeepStrictEqual(told, this.#told)) return;
    const isNews = told.problem !== this.#told.problem;
    if (isNews && problem === '' && logProblem !== '') this.#options.log('warn', logProblem);
    this.#told = told;
    this.#options.node.tell({ backup: told });
  }
}

/** Repeats a call until there is a leader that answers it. */
async function untilAnswered<T>(call: () => Promise<T>, signal: AbortSignal): Promise<T> {
  for (;;) {
    try {
      return await call();
    } catch {
      await delay(PAUSE_MS, undefined, { signal });
    }
  }
}

/** Returns the time in the name of a backup; 0 = there is no backup. */
function timeOf(name: string): number {
  return parseBackupName(name)?.time ?? 0;
}

function overtaken(): QuorateError {
  return new QuorateError(
    'ABORTED',
    'this node did not report in time that it is making the backup, so another member has taken over',
  );
}
