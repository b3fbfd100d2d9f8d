import { newestBackup, parseBackupName, parseLine } from '../../common/base/index.ts';
import { liveParentsOf } from '../storage/branches.ts';
import { selectorOf } from '../storage/lines.ts';
import { isPublished } from '../storage/storage.ts';
import type { Claims } from './claims.ts';
import type { HistoryCheck } from './history-check.ts';
import type { BackupContext } from './make-backup.ts';

/** Interval between two listings on a member that writes to the destination or has found something, and on the others. */
const WATCH_MS = 10_000;
const STANDBY_WATCH_MS = 60_000;

/** What the destination has beyond the backup that the cluster has recorded as its newest. */
interface Finding {
  readonly recorded: string;
  readonly needsBackup: boolean;
  /** The later lines, which copies of this cluster have begun. */
  readonly rivals: readonly string[];
}

/**
 * Checks that the backup which the members follow is the one that a restore would take (NEWEST). It is not if the maker
 * of a later one has died before recording it, or if a copy of the cluster has begun a later line.
 */
export class NewestWatch {
  readonly #context: BackupContext;
  readonly #claims: Claims;
  readonly #history: HistoryCheck;
  #finding: Finding | undefined;
  /** The newest backup of a later line, once restores are known to see that this line is in use too. */
  #answered: string | undefined;
  #checkedAt = Number.NEGATIVE_INFINITY;

  constructor(context: BackupContext, claims: Claims, history: HistoryCheck) {
    this.#context = context;
    this.#claims = claims;
    this.#history = history;
  }

  /** Name of the recorded backup, if another one must be adopted or made. */
  get toReplace(): string | undefined {
    return this.#finding?.needsBackup === true ? this.#finding.recorded : undefined;
  }

  /** Message for the operator while the backup `recorded` is the newest; '' = no problem. */
  problemAfter(recorded: string): string {
    const finding = this.#finding;
    const line = lineOf(recorded);
    if (finding === undefined || finding.rivals.length === 0 || lineOf(finding.recorded) !== line)
      return '';
    const folders = finding.rivals.map((rival) => `*-${rival}`).join(' and ');
    return `another copy of this cluster has written backups to ${this.#context.storage.url}. This cluster is still backed up, but restoring it needs --cluster ${selectorOf(line)}. If this cluster is the real one, stop the other copy, and then move the folders ${folders} out of the destination. Otherwise, stop this cluster, or give it another destination`;
  }

  /** Looks at the destination if that is due. Throws the read errors of the storage, and TIMEOUT. */
  async check(recorded: string, isWriter: boolean, signal: AbortSignal): Promise<void> {
    const { platform, schedule } = this.#context;
    const pauseMs = isWriter || this.#finding !== undefined ? WATCH_MS : STANDBY_WATCH_MS;
    if (platform.clock.now() - this.#checkedAt < pauseMs) return;
    this.#checkedAt = platform.clock.now();
    const line = lineOf(recorded);
    const later = await this.#backupsAfter(recorded, signal);
    const rivals = [...new Set(later.map(lineOf))].filter((each) => each !== line);
    // This member may not have heard yet of a line that its own cluster has begun.
    if (later.length === 0 || (rivals.length > 0 && (await this.#claims.line(signal)) !== line)) {
      this.#finding = undefined;
      return;
    }
    const mustGrow =
      rivals.length > 0 && (await this.#seemsAbandoned(recorded, newestBackup(later), signal));
    const isUnrecorded = later.some((name) => lineOf(name) === line);
    // An idle cluster shows that it is alive by archiving an entry. Without an archived log, that takes a backup.
    if (mustGrow) await this.#claims.appendEntry(signal);
    this.#finding = {
      recorded,
      rivals,
      needsBackup: isUnrecorded || (mustGrow && schedule.log === false),
    };
  }

  async #backupsAfter(recorded: string, signal: AbortSignal): Promise<string[]> {
    const { storage } = this.#context;
    const { origin } = parseLine(lineOf(recorded));
    const later: string[] = [];
    for (const name of await storage.folderNames(signal)) {
      if (parseLine(lineOf(name)).origin !== origin || newestBackup([recorded, name]) === recorded)
        continue;
      if (await isPublished(storage, name, signal)) later.push(name);
    }
    return later;
  }

  /** Whether a restore would take the backup `rival` without asking, although this cluster continues its own line. */
  async #seemsAbandoned(recorded: string, rival: string, signal: AbortSignal): Promise<boolean> {
    if (this.#answered === rival) return false;
    if ((await this.#history.judgeLineOf(recorded, signal)) === 'foreign') return false;
    const folders = await this.#context.storage.folders(signal);
    const live = await liveParentsOf(this.#context, folders, lineOf(rival), signal);
    if (live?.includes(lineOf(recorded)) === true) this.#answered = rival;
    return this.#answered !== rival;
  }
}

function lineOf(backup: string): string {
  return parseBackupName(backup)?.cluster ?? '';
}
