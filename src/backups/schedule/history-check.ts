import { type BackupReport, parseBackupName, QuorateError } from '../../common/base/index.ts';
import { sleep } from '../../common/platform/index.ts';
import { clustersIn, foldersOfCluster } from '../storage/catalogue.ts';
import { decisionsAbout } from '../storage/decisions.ts';
import { UnusedDirectory } from '../storage/directory-storage.ts';
import { linesWithBackups, listLines } from '../storage/line-listing.ts';
import { judgeLines } from '../storage/line-verdict.ts';
import { linesOf, nextLine, selectorOf } from '../storage/lines.ts';
import type { BackupFolder } from '../storage/storage.ts';
import { AccessRefused } from '../storage/unreadable.ts';
import { NO_LINE, NONE_RECORDED } from './absent.ts';
import type { ClaimResult, Claims } from './claims.ts';
import { proveLine } from './folder-proof.ts';
import {
  type ComparedEnd,
  type HistoryAnswers,
  type HistoryMemory,
  type HistoryVerdict,
  judgeHistory,
} from './history-verdict.ts';
import type { LogVerdict } from './log-supervisor.ts';
import { type BackupContext, stagingKey } from './make-backup.ts';

/** A member without a proof gives the others this long to find one, before it begins a new line. */
const OTHERS_MS = 15_000;
/** Time limit for a member that makes a backup to apply the entries that are archived already. */
const BEHIND_MS = 10_000;
const BEHIND_POLL_MS = 500;
const BEHIND =
  'this node is behind the archived log, so it cannot make the backup; another member may make it instead';

/** Asks each other member that has data for its report; undefined = it gives none. */
type OtherReports = () => Promise<readonly (BackupReport | undefined)[]>;

/** Where the next backup belongs. */
export interface ChosenLine {
  /** The name of the line, for `Manifest.cluster`. */
  readonly cluster: string;
  /** All folders of the destination. */
  readonly folders: readonly BackupFolder[];
  /** True if the backup is the first after an abandoned line. */
  readonly isNew: boolean;
  /** True if the backups and the log before it are known to be of this history. */
  readonly isContinued: boolean;
}

/** A verdict, with the comparisons and the memory that have led to it. */
interface Judgement {
  readonly verdict: HistoryVerdict;
  readonly ends: readonly ComparedEnd[];
  readonly memory: HistoryMemory;
}

function proves(report: BackupReport | undefined, line: string): boolean {
  return report?.history === 'own' && parseBackupName(report.last)?.cluster === line;
}

/**
 * Finds out whether the end of a line belongs to this member's history (LINE).
 *
 * Example: a host is reverted to a snapshot from entry 100, and the archive ends at entry 160. While the leader's log is
 * shorter than that, the archive cannot be its own. Once it is longer, entry 160 may even have the same term in both, so
 * the content of the last entries is compared.
 */
export class HistoryCheck {
  readonly #context: BackupContext;
  readonly #claims: Claims;
  /** The line that was last found to hold another history. */
  #foreign: string | undefined;
  /** The line that has been shown to hold this history since the node's start, and so since any revert of its disk. */
  #proven: string | undefined;
  /** The node knows the index of a recovery only until its next snapshot, which may precede the next backup. */
  #recoveredAt = 0;
  #isChecked = false;
  readonly #otherReports: OtherReports;

  constructor(context: BackupContext, claims: Claims, otherReports: OtherReports) {
    this.#otherReports = otherReports;
    this.#context = context;
    this.#claims = claims;
  }

  /** Whether the line of this backup has been found to hold another history. */
  isAbandoned(backup: string): boolean {
    return this.#foreign !== undefined && this.#foreign === parseBackupName(backup)?.cluster;
  }

  /** Returns what is known about the line of this backup. */
  stateOf(backup: string): NonNullable<BackupReport['history']> {
    if (this.isAbandoned(backup)) return 'foreign';
    if (this.#proven !== undefined && this.#proven === parseBackupName(backup)?.cluster)
      return 'own';
    return this.#isChecked ? 'unknown' : 'pending';
  }

  /** Call this if there is no backup to compare with, or none can be read, so that restores do not wait for a verdict. */
  skip(): void {
    this.#isChecked = true;
  }

  /**
   * Returns the line for a backup that this member has claimed, and begins a new one if necessary. Throws the read errors
   * of the storage, and TIMEOUT.
   */
  async chooseLine({ cluster, last }: ClaimResult, signal: AbortSignal): Promise<ChosenLine> {
    const { storage, schedule, platform, node, log } = this.#context;
    const { clock } = platform;
    const listed = await this.#folders(signal).catch(async (error: unknown) => {
      // Backups without a log cannot be joined. A bucket that is only writable would never get a backup otherwise.
      if (schedule.log === false || error instanceof AccessRefused) return undefined;
      // If a directory cannot be created either, that error has the better remedy.
      await storage.stage(stagingKey(cluster, node));
      await storage.removeStaged(stagingKey(cluster, node));
      throw error;
    });
    const folders = listed ?? [];
    const deadline = clock.now() + BEHIND_MS;
    let judged = await this.#judge(folders, cluster, last?.name, signal);
    while (judged.verdict === 'pending') {
      if (clock.now() > deadline) throw new QuorateError('TIMEOUT', BEHIND);
      await sleep(clock, BEHIND_POLL_MS, signal);
      judged = await this.#judge(folders, cluster, last?.name, signal);
    }
    const { verdict, ends, memory } = judged;
    if (verdict === 'unproven') {
      const hasAnyProof = await this.#isProvenElsewhere(cluster, last?.name, signal);
      if (hasAnyProof) this.#proven = cluster;
      this.#decide(cluster, ends, memory, { hasAnyProof });
    }
    if (this.#foreign !== cluster) {
      const isNew = last !== undefined && parseBackupName(last.name)?.cluster !== cluster;
      const isContinued = listed !== undefined && verdict === 'own' && !isNew;
      return { cluster, folders, isNew, isContinued };
    }
    // The number of a retired line is not used again, even if its backups are gone.
    const retired = decisionsAbout(folders, cluster).at(-1)?.lastLine ?? 0;
    const next = nextLine(clustersIn(folders), cluster, retired);
    const name = await this.#claims.beginLine(cluster, next, signal);
    const writes = verdict === 'unproven' ? 'can no longer compare with its log' : 'lacks';
    log(
      'warn',
      `beginning the new line ${name} of backups, because ${storage.url} has writes that this cluster ${writes}, as after a revert to a snapshot, a recovery, or the start of a copy of a disk. To restore those writes, use quorate restore --cluster ${selectorOf(linesOf(clustersIn(folders), cluster).at(-1) ?? cluster)}`,
    );
    await storage.removeStaged(cluster).catch(() => undefined);
    return { cluster: name, folders, isNew: true, isContinued: false };
  }

  /** Whether another member has a proof, or archives entries that this one can compare, as after it has caught up. */
  async #isProvenElsewhere(
    line: string,
    recorded: string | undefined,
    signal: AbortSignal,
  ): Promise<boolean> {
    const { clock } = this.#context.platform;
    const deadline = clock.now() + OTHERS_MS;
    for (;;) {
      const reports = await this.#otherReports();
      if (this.#proven === line || reports.some((report) => proves(report, line))) return true;
      if (reports.length === 0) return false;
      if (clock.now() > deadline) break;
      await sleep(clock, BEHIND_POLL_MS, signal);
    }
    const { verdict } = await this.#judge(await this.#folders(signal), line, recorded, signal);
    return verdict === 'own';
  }

  /** Throws ABORTED if the line has turned out to be foreign, as after a revert to the memory of a half-made backup. */
  async confirmLine(
    line: string,
    recorded: string | undefined,
    signal: AbortSignal,
  ): Promise<void> {
    // The line was checked when the backup began, so a failed listing is no reason to discard hours of work.
    await this.#folders(signal)
      .then((folders) => this.#judge(folders, line, recorded, signal))
      .catch(() => undefined);
    if (this.#foreign === line)
      throw new QuorateError(
        'ABORTED',
        'the cluster was reverted to a snapshot during this backup',
      );
  }

  /** Lists the destination, which need not exist yet. */
  async #folders(signal: AbortSignal): Promise<readonly BackupFolder[]> {
    return await this.#context.storage.folders(signal).catch((error: unknown) => {
      if (error instanceof UnusedDirectory) return [];
      throw error;
    });
  }

  /** Judges the line of the backup that the cluster has recorded as its newest. */
  async judgeLineOf(recorded: string, signal: AbortSignal): Promise<LogVerdict> {
    const line = parseBackupName(recorded)?.cluster ?? NO_LINE;
    const { verdict } = await this.#judge(await this.#folders(signal), line, recorded, signal);
    return verdict === 'unproven' ? 'unknown' : verdict;
  }

  /** `recorded` is the newest backup that the cluster knows of. Throws the read errors of the storage. */
  async #judge(
    folders: readonly BackupFolder[],
    line: string,
    recorded: string | undefined,
    signal: AbortSignal,
  ): Promise<Judgement> {
    const isSuperseded = await this.#isSuperseded(folders, line, signal);
    // A line that is foreign stays so, and needs no comparison.
    const early = this.#decide(line, [], this.#memoryOf(line, recorded), { isSuperseded });
    if (this.#foreign === line) return { ...early, verdict: 'foreign' };
    const all = foldersOfCluster(folders, line);
    const known = all.find(({ name }) => name === recorded);
    const newest = parseBackupName(recorded ?? NONE_RECORDED);
    const ends = await proveLine(this.#context, all, known, recorded, signal);
    for (const { recoveredAt } of ends) this.#recoveredAt = recoveredAt ?? this.#recoveredAt;
    const memory = this.#memoryOf(line, recorded);
    let judged = this.#decide(line, ends, memory);
    const ahead = ends.findLast(({ end, applied }) => applied < end);
    if (judged.verdict === 'pending' && ahead !== undefined) {
      const isClusterBehind = await this.#claims.endsBefore(ahead.end, signal).catch(() => false);
      judged = this.#decide(line, ends, memory, { isClusterBehind });
    }
    const { verdict } = judged;
    // A destination that lacks the recorded backup may be a disk that is not mounted yet.
    if (verdict === 'own' && (known !== undefined || newest?.cluster !== line)) this.#proven = line;
    if (verdict !== 'pending' && verdict !== 'unproven') this.#isChecked = true;
    return judged;
  }

  #memoryOf(line: string, recorded: string | undefined): HistoryMemory {
    return {
      isProven: this.#proven === line,
      recordedIndex: parseBackupName(recorded ?? NONE_RECORDED)?.index ?? 0,
      recoveredAt: this.#recoveredAt,
    };
  }

  /** Asks `judgeHistory`, which alone declares a line foreign, and remembers if it does. */
  #decide(
    line: string,
    ends: readonly ComparedEnd[],
    memory: HistoryMemory,
    answers?: HistoryAnswers,
  ): Judgement {
    const verdict = judgeHistory(ends, memory, answers);
    if (verdict === 'foreign') this.#foreign = line;
    return { verdict, ends, memory };
  }

  /** Whether a later line has replaced this one. Any member that has proven the line since its start keeps it in use. */
  async #isSuperseded(
    folders: readonly BackupFolder[],
    line: string,
    signal: AbortSignal,
  ): Promise<boolean> {
    if (linesOf([...linesWithBackups(folders), line], line).at(-1) === line) return false;
    const listing = await listLines(this.#context, folders, line, signal);
    const isProven =
      this.#proven === line || (await this.#otherReports()).some((report) => proves(report, line));
    const { state } = judgeLines(listing, isProven ? line : undefined).get(line) ?? {};
    // A line without backups has nothing to continue, but the operator's choice of it still holds.
    return state === undefined ? listing.decision?.kept !== line : state === 'abandoned';
  }
}
