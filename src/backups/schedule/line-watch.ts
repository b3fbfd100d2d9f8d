import { type BackupReport, must, parseBackupName, shellCommand } from '../../common/base/index.ts';
import { decisionsAbout } from '../storage/decisions.ts';
import { describeLine } from '../storage/line-description.ts';
import { listLines } from '../storage/line-listing.ts';
import { judgeLines, type LineVerdict, linesIn } from '../storage/line-verdict.ts';
import { linesOf, selectorOf } from '../storage/lines.ts';
import { type BackupFolder, isPublished } from '../storage/storage.ts';
import { NO_LINE, NO_PROBLEM } from './absent.ts';
import type { Claims } from './claims.ts';
import type { HistoryCheck } from './history-check.ts';
import type { BackupContext } from './make-backup.ts';

/** Time in which a running cluster notices that its line looks unused, and shows that it is not. */
export const ANSWER_MS = 90_000;
/** After that time, the lines are judged only this often, since that lists the whole destination. */
const REPEAT_MS = 60_000;

type LineFindings = Pick<BackupReport, 'abandonedLines' | 'retiredLinesInUse'>;

interface Finding {
  readonly line: string;
  readonly at: number;
  readonly others: LineFindings;
  /** What is wrong and what to do, which is logged once, or `NO_PROBLEM`. */
  readonly advice: string;
  /** The advice with a description of each line, which changes as they grow. */
  readonly problem: string;
}

/** Tells the operator about the other lines of this cluster, and shows their clusters that this one is in use (LINE). */
export class LineWatch {
  readonly #context: BackupContext;
  readonly #claims: Claims;
  readonly #history: HistoryCheck;
  /** Names the lines and decisions that were last seen, and says since when. */
  #seen = { names: '', since: 0 };
  #finding: Finding | undefined;

  constructor(context: BackupContext, claims: Claims, history: HistoryCheck) {
    this.#context = context;
    this.#claims = claims;
    this.#history = history;
  }

  /** Message for the operator while the backup `recorded` is the newest, or `NO_PROBLEM`. This class logs it. */
  problemAfter(recorded: string): string {
    return this.#findingAfter(recorded)?.problem ?? NO_PROBLEM;
  }

  findingsAfter(recorded: string): LineFindings {
    return this.#findingAfter(recorded)?.others ?? {};
  }

  #findingAfter(recorded: string): Finding | undefined {
    return this.#finding?.line === lineOf(recorded) ? this.#finding : undefined;
  }

  /**
   * Judges the lines, given the `names` of all folders. Returns true if this cluster's line must grow, because it looks
   * unused to others. Throws the read errors of the storage, and TIMEOUT.
   */
  async check(recorded: string, names: readonly string[], signal: AbortSignal): Promise<boolean> {
    const { storage, platform, log } = this.#context;
    const line = lineOf(recorded);
    if (this.#history.isAbandoned(recorded) || !(await this.#isDue(line, names, signal)))
      return false;
    const folders = await storage.folders(signal);
    const listing = await listLines(this.#context, folders, line, signal);
    const verdict = judgeLines(listing, line);
    const advice = this.#advice(verdict, line);
    // This member may not have heard yet of a line that its own cluster has begun.
    if (advice !== NO_PROBLEM && (await this.#claims.line(signal)) !== line) return false;
    const looksUnused = linesIn(judgeLines(listing), 'abandoned', 'retired').includes(line);
    if (looksUnused && (await this.#history.judgeLineOf(recorded, signal)) === 'foreign')
      return false;
    // An idle cluster shows that it is alive by archiving an entry.
    if (looksUnused) {
      await this.#claims.appendEntry(signal);
      this.#seen = { ...this.#seen, since: platform.clock.now() };
    }
    const problem = advice && `${advice}. ${await this.#describe(folders, verdict, line, signal)}`;
    if (advice !== NO_PROBLEM && advice !== this.#finding?.advice) log('warn', problem);
    const others = findingsOf(verdict, line);
    this.#finding = { line, at: platform.clock.now(), others, advice, problem };
    return looksUnused;
  }

  /** Finds out with a few cheap requests whether there is anything to judge, and whether it may have changed. */
  async #isDue(line: string, names: readonly string[], signal: AbortSignal): Promise<boolean> {
    const { storage, platform } = this.#context;
    const others: string[] = [];
    for (const other of linesOf(names.map(lineOf), line).filter((each) => each !== line)) {
      for (const name of names.filter((each) => lineOf(each) === other).reverse()) {
        if (!(await isPublished(storage, name, signal))) continue;
        others.push(other);
        break;
      }
    }
    const decisions = decisionsAbout(
      names.map((name) => ({ name })),
      line,
    );
    const now = platform.clock.now();
    const seen = JSON.stringify([line, others, decisions]);
    if (seen !== this.#seen.names) this.#seen = { names: seen, since: now };
    if (others.length + decisions.length === 0) {
      this.#finding = undefined;
      return false;
    }
    const judgedAt = this.#finding?.at ?? Number.NEGATIVE_INFINITY;
    return judgedAt - this.#seen.since < ANSWER_MS || now - judgedAt >= REPEAT_MS;
  }

  #advice(verdict: LineVerdict, line: string): string {
    const { storage, schedule } = this.#context;
    const { endpoint, region } = schedule.s3 ?? {};
    const flags = Object.entries({ '--s3-endpoint': endpoint, '--s3-region': region }).flatMap(
      ([flag, value]) => (value === undefined ? [] : [flag, value]),
    );
    const own = selectorOf(line);
    const keepOwn = shellCommand`quorate lines keep ${own} ${[storage.url, ...flags]}`;
    const { state } = verdict.get(line) ?? {};
    if (state === 'contested')
      return `two or more clusters may be writing backups to ${storage.url}, as when a copy of a disk is started. This cluster is still backed up, but restoring it elsewhere needs --cluster ${own}, and the backups from before the lines parted are not deleted. Stop the cluster that you do not need, or give it another destination, and then name the line to keep. To keep this cluster's line, run "${keepOwn}"`;
    if (state === 'retired but in use')
      return `this cluster writes its backups to the line ${own} in ${storage.url}, which was retired, so restoring it needs --cluster ${own}. Stop this cluster, or give it another destination. If it is the one to keep, run "${keepOwn}"`;
    return NO_PROBLEM;
  }

  async #describe(
    folders: readonly BackupFolder[],
    verdict: LineVerdict,
    own: string,
    signal: AbortSignal,
  ): Promise<string> {
    const sentences: string[] = [];
    for (const line of verdict.keys()) {
      const label = line === own ? 'this cluster' : must(verdict.get(line)).state;
      const description = await describeLine(this.#context, folders, line, signal);
      sentences.push(`The line ${selectorOf(line)} (${label}) has ${description}`);
    }
    return sentences.join('. ');
  }
}

function findingsOf(verdict: LineVerdict, own: string): LineFindings {
  if (verdict.get(own)?.state !== 'current') return {};
  const abandoned = linesIn(verdict, 'abandoned').map(selectorOf);
  const retired = linesIn(verdict, 'retired but in use').map(selectorOf);
  return {
    ...(abandoned.length > 0 && { abandonedLines: abandoned }),
    ...(retired.length > 0 && { retiredLinesInUse: retired }),
  };
}

function lineOf(backup: string): string {
  return parseBackupName(backup)?.cluster ?? NO_LINE;
}
