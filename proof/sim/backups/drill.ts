import { MANIFEST, selectorOf } from '../../../src/backups/index.ts';
import { messageOf, must, parseBackupName } from '../../../src/common/base/index.ts';
import { Violation } from '../invariants/violation.ts';
import type { World } from '../world/world.ts';
import type { BackupCluster } from './backup-cluster.ts';
import { hasDecision } from './bucket.ts';

// LINE: a cluster and a copy of its disks run side by side, with the same destination.

/** The two have a world and a bucket each. After each step, either bucket gets the changes of the other. */
const STEP_MS = 100;
/** Time in which the two get lines of their own and say so, and in which they notice a decision. */
const NOTICE_MS = 180_000;
/** A removal may still go on for so long after a line has begun, if the destination was listed before. */
const IN_FLIGHT_MS = 5_000;
/** Longer than a line may look unused before it is removed. */
const SIDE_BY_SIDE_MS = 100_000;
/** Time in which a write is archived. */
const ARCHIVED_MS = 20_000;
const REMEDY = /quorate lines keep (\w+)/;

export interface Side {
  readonly world: World;
  readonly cluster: BackupCluster;
}

export interface DrillPlan {
  /** Whether the original has written more since the disks were copied. Otherwise the copy may continue its line. */
  readonly isStale: boolean;
  readonly isRecovered: boolean;
  readonly isOriginalIdle: boolean;
  /** Whether the copy still runs when the operator keeps the original's line. */
  readonly staysRunning: boolean;
}

export class Drill {
  readonly #original: Side;
  readonly #copy: Side;
  /** What both buckets had after the last step. */
  #objects = new Map<string, Uint8Array>();
  readonly #versions = new Map<Side, number>();
  /** The backups that the two have in common. */
  #shared: ReadonlySet<string> = new Set();
  /** When each backup was first seen. */
  readonly #publishedAt = new Map<string, number>();

  /** Both sides are in the same state, and their applications are paused. */
  constructor(original: Side, copy: Side) {
    this.#original = original;
    this.#copy = copy;
  }

  /** Ends with the copy stopped, and the original's line kept. */
  async run(plan: DrillPlan): Promise<void> {
    const [original, copy] = [this.#original.cluster, this.#copy.cluster];
    const [firstLine] = original.lines;
    this.#shared = new Set(original.folders.keys());
    await this.#startCopy(plan);
    original.isWriting = !plan.isOriginalIdle;
    const haveParted = (): boolean =>
      lineOf(original) !== lineOf(copy) &&
      [original, copy].every((cluster) => remedyOf(cluster) === lineOf(cluster));
    await this.#until(haveParted, 'both clusters report the other');
    if (plan.isStale && lineOf(original) !== `${firstLine}line1`)
      throw new Violation('LINE', 'a copy that lacks archived writes has taken over the line');
    await this.#advance(SIDE_BY_SIDE_MS - ARCHIVED_MS);
    await this.#expectRestorable([original, copy]);
    await this.#until(haveParted, 'both clusters still report the other');
    const outcome = await original.promises
      .restore()
      .then(({ backup }) => `takes ${backup}`, messageOf);
    if (![original, copy].every((each) => outcome.includes(`--cluster ${lineOf(each)}`)))
      throw new Violation('LINE', `while two clusters run, a restore ${outcome}`);
    if (plan.staysRunning) {
      await this.#keepOriginal();
      const saysSo = (): boolean => copy.problems.some((each) => each.includes('was retired'));
      await this.#until(saysSo, 'the copy reports that its line is retired');
      await this.#expectRestorable([copy]);
    }
    for (const { machine } of copy.members) machine.stop(true);
    await this.#advance(IN_FLIGHT_MS);
    await this.#keepOriginal();
    await this.#until(() => original.problems.length === 0, 'the status is OK');
    original.promises.copies.push(copy.promises.writes);
    original.isWriting = true;
  }

  async #startCopy({ isStale, isRecovered }: DrillPlan): Promise<void> {
    const [original, copy] = [this.#original.cluster, this.#copy.cluster];
    copy.bucket.fault = () => 'gone';
    if (isRecovered) await copy.recover();
    original.isWriting = isStale;
    if (isStale) await original.expectSaved(NOTICE_MS, 'the disks were copied');
    await original.pauseWrites();
    const behindMs = this.#copy.world.scheduler.now() - this.#original.world.scheduler.now();
    await original.advance(Math.max(0, behindMs) + STEP_MS);
    const history = original.abandon();
    await copy.skip({ ...history, nextId: history.nextId + 1_000_000 }, false);
    this.#objects = new Map(history.objects);
    copy.bucket.fault = () => undefined;
    for (const { machine } of copy.members) void machine.start('resume');
    copy.isWriting = true;
  }

  /** Follows the advice in the original's status. */
  async #keepOriginal(): Promise<void> {
    const { cluster } = this.#original;
    await cluster.keepLine(remedyOf(cluster) ?? lineOf(cluster));
    this.#exchange(this.#original);
  }

  /** The line of each of these clusters gets all its writes so far, and has none of the other cluster. */
  async #expectRestorable(clusters: readonly BackupCluster[]): Promise<void> {
    const counts = clusters.map(({ promises }) => promises.writes.length);
    await this.#advance(ARCHIVED_MS);
    const all = [this.#original, this.#copy].flatMap(({ cluster }) => cluster.promises.writes);
    for (const [i, cluster] of clusters.entries()) {
      const { ids } = await cluster.promises.restore(undefined, lineOf(cluster));
      const own = cluster.promises.writes.map(({ id }) => id);
      const lost = own.slice(0, counts[i]).find((id) => !ids.has(id));
      if (lost !== undefined)
        throw new Violation('LINE', `${lineOf(cluster)} lacks the row ${lost} of its cluster`);
      if (all.some(({ id }) => ids.has(id) && !own.includes(id)))
        throw new Violation('LINE', `${lineOf(cluster)} has a row of the other cluster`);
    }
  }

  async #until(isReached: () => boolean, what: string): Promise<void> {
    for (let leftMs = NOTICE_MS; !isReached(); leftMs -= STEP_MS) {
      if (leftMs <= 0) {
        const states = [this.#original, this.#copy].map(
          ({ cluster }) => `${lineOf(cluster)}: ${cluster.problems[0] ?? 'no problem'}`,
        );
        throw new Violation('LINE', `it takes too long until ${what}; ${states.join('; ')}`);
      }
      await this.#advance(STEP_MS);
    }
  }

  async #advance(durationMs: number): Promise<void> {
    for (let leftMs = durationMs; leftMs > 0; leftMs -= STEP_MS) {
      for (const side of [this.#original, this.#copy]) {
        await side.world.advance(STEP_MS);
        this.#exchange(side);
      }
    }
  }

  /** Passes the changes in the bucket of one side on to the other. */
  #exchange(side: Side): void {
    const { bucket } = side.cluster;
    if (this.#versions.get(side) === bucket.version) return;
    this.#checkDeletions(side);
    this.#objects = new Map(bucket.objects);
    for (const each of [this.#original, this.#copy]) {
      each.cluster.bucket.mirror(this.#objects);
      this.#versions.set(each, each.cluster.bucket.version);
    }
    const now = this.#original.world.scheduler.now();
    for (const [folder, file] of [...this.#objects.keys()].map((key) => key.split('/')))
      if (file === MANIFEST && !this.#publishedAt.has(folder)) this.#publishedAt.set(folder, now);
  }

  /** Until the operator decides, a cluster deletes only backups that it has made itself. */
  #checkDeletions({ cluster }: Side): void {
    if (hasDecision(this.#objects)) return;
    const now = this.#original.world.scheduler.now();
    for (const folder of this.#publishedAt.keys()) {
      const key = `${folder}/${MANIFEST}`;
      if (!this.#objects.has(key) || cluster.bucket.objects.has(key)) continue;
      const line = must(parseBackupName(folder)).cluster;
      const isOwn = selectorOf(line) === lineOf(cluster) && !this.#shared.has(folder);
      if (!isOwn && now > this.#partedAt + IN_FLIGHT_MS)
        throw new Violation(
          'KEPT',
          `${lineOf(cluster)} has deleted ${folder}, which the other needs`,
        );
    }
  }

  /** When the destination first had a backup of a second line. Before that, nothing there shows two clusters. */
  get #partedAt(): number {
    const [, at = Number.POSITIVE_INFINITY] =
      [...this.#publishedAt].find(([folder]) => /line\d+$/.test(folder)) ?? [];
    return at;
  }
}

/** Returns the line of the newest backup that a member knows of, as `--cluster` selects it. */
function lineOf({ members }: BackupCluster): string {
  const lines = members.flatMap(({ report }) => parseBackupName(report?.last ?? '')?.cluster ?? []);
  return lines.map(selectorOf).sort().at(-1) ?? '';
}

/** Returns the line that the cluster's status offers to keep. */
function remedyOf({ problems }: BackupCluster): string | undefined {
  return REMEDY.exec(problems.join())?.[1];
}
