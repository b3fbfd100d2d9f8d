import { isDeepStrictEqual } from 'node:util';
import { type BackupReport, type Clock, messageOf, namesText } from '../../common/base/index.ts';
import { backupName, type Manifest, timeOfBackup } from '../storage/manifest.ts';
import { NO_PROBLEM, NONE_RECORDED } from './absent.ts';
import type { HistoryCheck } from './history-check.ts';
import type { LineWatch } from './line-watch.ts';
import type { LogSupervisor } from './log-supervisor.ts';
import type { BackupContext } from './make-backup.ts';
import type { Retention } from './retention.ts';
import { type BackupSurvey, damagedIn } from './survey.ts';
import { intervalsOf } from './timetable.ts';
import type { BackupVerifier } from './verifier.ts';

/** The same failure is logged again after this time. */
const REPEAT_WARNING_MS = 600_000;
/** The status reports backups as late if the last one is older than twice the backup interval plus this time. */
const LATE_MS = 600_000;
/** A warning is logged if this node's clock differs from the leader's by more than this. */
const CLOCK_SKEW_MS = 5_000;
const MEGABYTE = 1024 * 1024;
const DAMAGED =
  'some databases in the backup fail pragma integrity_check. They were backed up as they are, and the other databases are not affected';
const MISMATCH =
  "a node's data differed from the leader's, so later writes may be impossible to restore from the newest backup. A new backup is being made";
const REVERTED =
  'the backups have writes that this cluster lacks, as after a revert to a snapshot. New writes are not backed up until the first backup of a new line is finished';

interface Sources {
  readonly supervisor: LogSupervisor | undefined;
  readonly history: HistoryCheck;
  readonly lines: LineWatch;
  readonly retention: Retention;
  readonly survey: BackupSurvey;
  readonly verifier: BackupVerifier;
}

/** Tells the operator how the backups are doing, in this node's status and in its log. It decides nothing. */
export class BackupReporter {
  readonly #context: BackupContext;
  readonly #clock: Clock;
  readonly #sources: Sources;
  /** Why the backup that is due has not been made, or `NO_PROBLEM`. */
  problem = NO_PROBLEM;
  /** Error message if the disk for backups is no longer mounted, or `NO_PROBLEM`. */
  missingMount = NO_PROBLEM;
  /** Time at which this member became able to make backups; undefined = it is unable, such as without any data. */
  eligibleSince: number | undefined;
  /** The last backup of this member, if it took more than half of its interval. */
  #slow: { readonly name: string; readonly slow: BackupReport['slow'] } | undefined;
  // What was last said, so that it is not said again and again.
  #published: BackupReport = { last: NONE_RECORDED, problem: NO_PROBLEM };
  #warned = { problem: NO_PROBLEM, at: 0 };
  #isClockOff = false;

  constructor(context: BackupContext, sources: Sources) {
    this.#context = context;
    this.#clock = context.platform.clock;
    this.#sources = sources;
  }

  /**
   * Updates the status. `last` names the newest backup. No backup is outstanding for the log entries up to `takenAfter`,
   * and `hasMismatch` is true if one is, because a node's data has differed from the leader's.
   */
  publish(last: string, takenAfter: number, hasMismatch: boolean): void {
    const { log, node } = this.#context;
    const { supervisor, history, lines, retention, survey, verifier } = this.#sources;
    const { loggedTo, lagMs, archivedIndex } = this.#progress(
      last,
      verifier.isDamaged || hasMismatch,
    );
    const mismatch = hasMismatch ? MISMATCH : NO_PROBLEM;
    const reverted = history.isAbandoned(last) ? REVERTED : NO_PROBLEM;
    const logProblem =
      this.missingMount || reverted || supervisor?.problem || verifier.problem || mismatch;
    const otherProblem =
      lines.problemAfter(last) || retention.problemAfter(last) || this.#lateness(last);
    const report = {
      last,
      problem: this.problem || logProblem || otherProblem,
      ...(loggedTo && { loggedTo: Math.floor(loggedTo) }),
      ...(lagMs !== undefined && { lagMs: Math.ceil(lagMs) }),
      ...(archivedIndex && { archivedIndex }),
      keepsLog: supervisor !== undefined,
      history: history.stateOf(last),
      ...(takenAfter > 0 && { takenAfter }),
      ...(this.#slow?.name === last && { slow: this.#slow.slow }),
      ...survey.findings,
      ...lines.findingsAfter(last),
    };
    if (isDeepStrictEqual(report, this.#published)) return;
    const isNews = report.problem !== this.#published.problem;
    if (isNews && this.problem === NO_PROBLEM && logProblem !== NO_PROBLEM) log('warn', logProblem);
    if (isNews && report.problem === NO_PROBLEM) log('info', 'the backup problem has ended');
    this.#published = report;
    node.updateReport({ backup: report });
  }

  /** How far writes are saved. A damaged backup vouches for none, so the lag then counts from when it was made. */
  #progress(
    last: string,
    isDamaged: boolean,
  ): Pick<BackupReport, 'loggedTo' | 'lagMs' | 'archivedIndex'> {
    const { archivedUntil, lagMs, confirmedIndex } = this.#sources.supervisor ?? {};
    if (!isDamaged) return { loggedTo: archivedUntil, lagMs, archivedIndex: confirmedIndex };
    const ageMs = this.#clock.wallMs() - timeOfBackup(last);
    return { lagMs: lagMs === undefined ? undefined : Math.max(lagMs, ageMs) };
  }

  /**
   * Warning that backups are overdue, or `NO_PROBLEM`. With `log: false`, this is the only
   * sign of backup storage that hangs, since the member that makes the backup then waits without an error.
   */
  #lateness(last: string): string {
    const { storage } = this.#context;
    const { longestMs } = intervalsOf(this.#context);
    const ableMs = this.#clock.now() - (this.eligibleSince ?? Number.POSITIVE_INFINITY);
    const lateMs = Math.min(this.#clock.wallMs() - timeOfBackup(last), ableMs) - 2 * longestMs;
    if (lateMs < LATE_MS) return NO_PROBLEM;
    return `no backup has finished for more than two backup intervals: check that ${storage.url} is reachable and is fast enough`;
  }

  /** Logs a backup that this member has made. `intervalMs` is the time that the schedule leaves for one. */
  noteBackup(made: Manifest, tookMs: number, intervalMs: number): void {
    const { log } = this.#context;
    const name = backupName(made);
    const bytes = made.databases.reduce((sum, database) => sum + database.bytes, 0);
    const megabytes = Number((bytes / MEGABYTE).toFixed(1));
    const ms = Math.round(tookMs);
    this.#slow = 2 * ms > intervalMs ? { name, slow: { tookMs: ms, intervalMs } } : undefined;
    const databases = made.databases.length;
    const deletedMeanwhile = made.deleted && namesText(made.deleted);
    log('info', 'backup made', { name, databases, megabytes, ms, deletedMeanwhile });
    const damaged = damagedIn(made);
    if (damaged.length > 0) log('warn', DAMAGED, { name, databases: namesText(damaged) });
  }

  /** Logs that a backup has failed, and returns the `problem` that describes it. */
  logFailure(error: unknown, pauseMs: number): string {
    const problem = `the backup to ${this.#context.storage.url} failed: ${messageOf(error)}`;
    const at = this.#clock.now();
    if (problem !== this.#warned.problem || at - this.#warned.at >= REPEAT_WARNING_MS) {
      this.#context.log('warn', `${problem}. Next attempt in ${Math.round(pauseMs / 1_000)} s`);
      this.#warned = { problem, at };
    }
    // The message includes the time of the failure, because it may be read after the cause was fixed.
    const now = this.#clock.wallMs();
    const [failedAt, nextAt] = [0, pauseMs].map((ms) => new Date(now + ms).toISOString());
    return `${problem}. The failure was at ${failedAt}, and the next attempt is at ${nextAt}`;
  }

  /** Warns if this node's clock differs from the leader's, since point-in-time restores rely on its timestamps. */
  compareClocks(askedAt: number, leaders: number): void {
    // The leader read its clock at some time between `askedAt` and now.
    const aheadMs = Math.max(0, askedAt - leaders) + Math.min(0, this.#clock.wallMs() - leaders);
    const isOff = Math.abs(aheadMs) > CLOCK_SKEW_MS;
    if (isOff && !this.#isClockOff) {
      const seconds = Math.round(Math.abs(aheadMs) / 1_000);
      this.#context.log(
        'warn',
        `the clock of this host is ${seconds} s ${aheadMs > 0 ? 'ahead of' : 'behind'} the leader's: synchronize both clocks, or a point-in-time restore (--at) may be off by that much`,
      );
    }
    this.#isClockOff = isOff;
  }
}
