import { MANIFEST, parseManifest, type RestoreTarget } from '../../../src/backups/index.ts';
import {
  codeOf,
  durationMs,
  ignore,
  messageOf,
  parseBackupName,
} from '../../../src/common/base/index.ts';
import type { Node } from '../../../src/core/node/index.ts';
import { LATE_RUN_MS } from '../../../src/core/offline/index.ts';
import { Violation } from '../invariants/violation.ts';
import type { Scheduler } from '../twins/scheduler.ts';
import { KeptPeriodCheck } from './kept-period.ts';
import type { BackupMember, BackupSetting } from './member.ts';
import type { Restored } from './tools.ts';

/** Above this lag, the status must not be OK. */
const LAG_MAX_MS = 30_000;
/** A member updates its status once a second. */
const TICKS_MS = 2_500;
/** Finds the backup and the recommended option in the error about a gap. */
const GAP_REMEDY = /the backup (\S+) has a gap .*? --at(?:-index)? ([\w:.-]*\w)/;
/** Finds the backup, the file and the recommended option in the error about a damaged log file. */
const DAMAGE_REMEDY = /^(\S+): (log-\S+) is damaged .*? --at-index (\d+)/;

export interface AcknowledgedWrite {
  readonly id: number;
  readonly index: number;
  /** When the client sent it, in ms since 1970. */
  readonly sentAt: number;
  /** When the client was told, in ms since 1970. */
  readonly at: number;
  /** Whether its entry has a commit time. */
  readonly isDated: boolean;
  /** Whether a clock had been wrong by then, so that its commit time may be. */
  readonly mayBeMisdated: boolean;
}

/** How far a process had applied the log at each check. */
interface Progress {
  readonly node: Node;
  readonly marks: { readonly at: number; readonly applied: number }[];
}

/** Compares what the members say about the backups with what a restore from the bucket really has. */
export class BackupPromises {
  readonly writes: AcknowledgedWrite[] = [];
  /** The vandalized backups of which only a single file was hit, with its name. */
  readonly damaged = new Map<string, string>();
  /** Number of restores that were run. */
  restores = 0;
  /** Number of restores to a time, which `restores` does not count. */
  moments = 0;
  /** How many restores each exception to the promises has excused. */
  readonly excused = new Map<string, number>();
  /** The backup that the last restore of the newest state has used. */
  newest: string | undefined;
  /** Whether any host has had a wrong clock. */
  wasClockWrong = false;
  /** The acknowledged writes of each history that a revert has ended, from the beginning. */
  readonly abandoned: (readonly AcknowledgedWrite[])[] = [];
  /** The same for each copy of the cluster that has run beside it. */
  readonly copies: (readonly AcknowledgedWrite[])[] = [];
  /** Undefined if the cluster keeps a number of backups. */
  readonly period: KeptPeriodCheck | undefined;
  readonly #setting: BackupSetting;
  readonly #scheduler: Scheduler;
  #restored: { readonly version: number; readonly ids: ReadonlySet<number> | undefined } = {
    version: 0,
    ids: undefined,
  };
  readonly #progress = new Map<BackupMember, Progress>();
  readonly #everStored = new Set<string>();
  /** The backups that somebody else has deleted or damaged files of, and when. What is said about them counts only as an alarm. */
  readonly #vandalized = new Map<string, number>();

  constructor(setting: BackupSetting, scheduler: Scheduler, fail: (error: Violation) => void) {
    this.#setting = setting;
    this.#scheduler = scheduler;
    const { keep } = setting.schedule;
    const periodMs = typeof keep === 'string' ? durationMs(keep) : undefined;
    this.period =
      periodMs === undefined ? undefined : new KeptPeriodCheck(setting, scheduler, periodMs);
    setting.bucket.onStored = (key) => {
      this.#everStored.add(key);
      const [folder, file] = key.split('/');
      if (file !== MANIFEST) return;
      this.period?.notePublished(folder);
      const text = Buffer.from(setting.bucket.objects.get(key) ?? []).toString();
      const lacking = parseManifest(text, key).databases.find(
        (database) => !this.#everStored.has(`${folder}/${database.file}`),
      );
      if (lacking !== undefined)
        fail(new Violation('KEPT', `${folder} is published without ${lacking.file}`));
    };
  }

  /** The oldest acknowledged write that the last restore lacked. */
  get oldestUnsaved(): AcknowledgedWrite | undefined {
    return this.writes.find(({ id }) => this.#restored.ids?.has(id) !== true);
  }

  /** Call this when somebody else has deleted or damaged files in these folders. */
  vandalized(folders: Iterable<string>): void {
    for (const folder of folders) this.#vandalized.set(folder, this.#scheduler.wallMs());
    this.period?.forgetDeleted();
    this.#restored = { version: -1, ids: undefined };
  }

  /** Checks the promises that hold at any moment. Simulated time stands still meanwhile. */
  async check(members: readonly BackupMember[]): Promise<void> {
    await this.#restore();
    await this.period?.check();
    for (const member of members) {
      this.#checkSaved(member);
      this.#checkLag(member);
    }
  }

  /**
   * WHEN: a restore to a time has the writes from before it and none from after it, or is refused. With a wrong clock it
   * may end earlier, at the time that it reports. Resolves to false if it is refused. The log must be archived up to
   * that time.
   */
  async checkMoment(at: number): Promise<boolean> {
    this.moments++;
    const restored = await this.restore(at).catch((error: unknown) => {
      if (!this.wasClockWrong && messageOf(error).includes('clock'))
        throw new Violation('WHEN', `all clocks are right, but: ${messageOf(error)}`);
      if (this.abandoned.length + this.copies.length > 0 && messageOf(error).includes('--cluster'))
        return this.#excuse('time refused before the current line');
      // An old backup counts as damaged while it is being deleted.
      ignore('BACKUP_NOT_FOUND', 'BACKUP_DAMAGED')(error);
      const isClock = messageOf(error).includes('clock');
      return this.#excuse(
        `time refused ${isClock ? 'for a wrong clock' : `with ${codeOf(error)}`}`,
      );
    });
    if (restored === undefined) return false;
    const { ids, time, notes } = restored;
    const wrong = this.#historyOf(ids).find((write) =>
      ids.has(write.id)
        ? Math.floor(write.sentAt) > at
        : write.at < (write.mayBeMisdated ? time : at) - (write.isDated ? 0 : LATE_RUN_MS),
    );
    if (wrong === undefined) {
      if (this.#historyOf(ids).some((write) => write.at < at && !ids.has(write.id)))
        this.#excuse('ends early without reliable commit times');
      return true;
    }
    if (
      this.#hasOnlyWrongClock(at, restored.cluster) &&
      notes.some((note) => note.includes('may contain writes from after'))
    ) {
      this.#excuse('wrong, with a note, since all dates are');
      return true;
    }
    const verb = ids.has(wrong.id) ? 'has' : 'lacks';
    const text = `a restore to ${new Date(at).toISOString()} ${verb} the write at ${wrong.index}, which was acknowledged at ${new Date(wrong.at).toISOString()}`;
    throw new Violation('WHEN', text);
  }

  /** Without commit times, only a backup of the same line with a right date from before `at` can show that a later date is wrong. */
  #hasOnlyWrongClock(at: number, line: string): boolean {
    if (!this.wasClockWrong || this.writes.every(({ isDated }) => isDated)) return false;
    const beganAt = this.#scheduler.wallMs() - this.#scheduler.now();
    return [...this.#setting.bucket.objects.keys()].every((key) => {
      const [folder, file] = key.split('/');
      const { time = 0, cluster } = parseBackupName(folder) ?? {};
      return file !== MANIFEST || cluster !== line || time < beganAt || time > at;
    });
  }

  #excuse(exception: string): undefined {
    this.excused.set(exception, (this.excused.get(exception) ?? 0) + 1);
  }

  restore(at?: RestoreTarget, cluster?: string): Promise<Restored> {
    const { bucket, tools, schedule } = this.#setting;
    return tools.restore(bucket.objects, schedule.encryptionKey, at, cluster);
  }

  /** LINE: returns the history that has all these writes. */
  #historyOf(ids: ReadonlySet<number>): readonly AcknowledgedWrite[] {
    const histories = [this.writes, ...this.abandoned, ...this.copies];
    const among = (writes: readonly AcknowledgedWrite[]): number =>
      new Set(writes.map(({ id }) => id).filter((id) => ids.has(id))).size;
    const history = histories.find((each) => among(each) === among(histories.flat()));
    if (history === undefined) throw new Violation('LINE', 'a restore joins two histories');
    return history;
  }

  /** KEPT: a write that could be restored once always can. */
  async #restore(): Promise<void> {
    const { bucket } = this.#setting;
    const { version, ids: before } = this.#restored;
    if (version === bucket.version) return;
    this.restores++;
    const restored = await this.#restoreNewest().catch((error) => {
      if (before === undefined)
        return this.#excuse('refused before the first backup, or after vandalism');
      // If somebody has deleted the last log file, only the next one reveals the gap. The remedy must then lose nothing.
      const [, folder = '', at = ''] = GAP_REMEDY.exec(messageOf(error)) ?? [];
      if (this.damaged.get(folder)?.startsWith('log-')) {
        this.#excuse('refused after a deleted log file');
        return this.restore(targetOf(at));
      }
      throw new Violation('KEPT', `a restore is no longer possible: ${messageOf(error)}`);
    });
    this.newest = restored?.backup;
    const ids = restored?.ids;
    if (ids !== undefined) this.#historyOf(ids);
    const lost = this.writes.find(({ id }) => before?.has(id) && !ids?.has(id));
    if (lost !== undefined)
      throw new Violation(
        'KEPT',
        `the write at ${lost.index} was in the backups, and no longer is`,
      );
    this.#restored = { version: bucket.version, ids };
  }

  /**
   * Just after a backup, the previous folder can have the only copy of the last entries. If somebody has damaged that
   * file, a restore must refuse. The promises then apply to the time that it recommends.
   */
  #restoreNewest(): Promise<Restored> {
    return this.restore().catch((error: unknown) => {
      const [, backup, file, at = ''] = DAMAGE_REMEDY.exec(messageOf(error)) ?? [];
      const isInOtherFolder = [...this.damaged].some(
        ([folder, damaged]) => folder !== backup && damaged === file,
      );
      if (!isInOtherFolder) throw error;
      this.#excuse('refused for damage in the previous folder');
      return this.restore(targetOf(at));
    });
  }

  /** SAVED: a restore has every write that was acknowledged before the time that a member names. */
  #checkSaved({ machine, report }: BackupMember): void {
    const write = this.oldestUnsaved;
    const { last = '', loggedTo = 0 } = report ?? {};
    // A time by a clock that was ahead says nothing. LAG does not depend on wall clocks.
    if (this.wasClockWrong && loggedTo > this.#scheduler.wallMs()) return;
    if (write === undefined || write.at >= loggedTo || this.#vandalized.has(last)) return;
    const early = Math.round(loggedTo - write.at);
    const text = `a restore lacks the write at ${write.index}, acknowledged ${early} ms before the time up to which ${machine.address} calls the log archived`;
    throw new Violation('SAVED', text);
  }

  /** LAG: a member's number is at least the time for which it has had a write that a restore lacks. */
  #checkLag(member: BackupMember): void {
    const { node, address } = member.machine;
    const now = this.#scheduler.wallMs();
    const status = node?.status();
    const hasData = status?.memberRole === 'voter' && !status.quarantined;
    if (node === undefined || !hasData) return void this.#progress.delete(member);
    const known = this.#progress.get(member);
    const progress = known?.node === node ? known : { node, marks: [] };
    this.#progress.set(member, progress);
    progress.marks.push({ at: now, applied: status.applied });
    const write = this.oldestUnsaved;
    if (write === undefined || this.#scheduler.now() < member.pausedUntil + TICKS_MS) return;
    const since = progress.marks.find(({ applied }) => applied >= write.index)?.at ?? now;
    const { last = '', lagMs = 0, problem = '' } = member.report ?? {};
    const deletedAt = this.#vandalized.get(last);
    const ageMs = now - Math.max(since, deletedAt ?? 0) - TICKS_MS;
    const what = `the write at ${write.index} has not been in the backups for ${Math.round(ageMs)} ms`;
    if (lagMs < ageMs && deletedAt === undefined)
      throw new Violation('LAG', `${what}, but ${address} reports a lag of ${lagMs} ms`);
    // Only one member reads the files back, so `damageFile` checks what the members say together.
    if (ageMs > LAG_MAX_MS && problem === '' && !this.damaged.has(last))
      throw new Violation('LAG', `${what}, but ${address} reports no problem`);
  }
}

/** Reads the value of `--at` or `--at-index`. */
function targetOf(value: string): RestoreTarget {
  return value.endsWith('Z') ? Date.parse(value) : { index: Number(value) };
}
