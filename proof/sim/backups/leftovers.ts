import { type BackupSchedule, MANIFEST, parseManifest } from '../../../src/backups/index.ts';
import { must, parseBackupName } from '../../../src/common/base/index.ts';
import { hasDecision, type SimulatedBucket } from './bucket.ts';
import type { BackupPromises } from './promises.ts';

/** What the check needs of a `BackupCluster`. */
interface Destination {
  readonly bucket: SimulatedBucket;
  readonly promises: BackupPromises;
  readonly folders: ReadonlyMap<string, readonly string[]>;
  readonly lines: ReadonlySet<string>;
}

/** TIDY: finds what the bucket has at one moment, and should not have. */
export class Leftovers {
  readonly #bucket: SimulatedBucket;
  readonly #promises: BackupPromises;
  readonly #folders: Destination['folders'];
  readonly #lines: number;
  readonly #schedule: BackupSchedule;

  constructor({ bucket, promises, folders, lines }: Destination, schedule: BackupSchedule) {
    this.#bucket = bucket;
    this.#promises = promises;
    this.#folders = folders;
    this.#lines = lines.size;
    this.#schedule = schedule;
  }

  /**
   * Returns '' if no more backups are left than are to be kept. With `isStrict`, nothing else may be left either, which
   * takes a new backup after the last fault.
   */
  describe(isStrict: boolean): string {
    const { damaged, period } = this.#promises;
    // Without its manifest, nothing shows that the copy of a deleted database is ours to remove.
    const folders = [...this.#folders].filter(
      ([name, files]) =>
        damaged.get(name) !== MANIFEST || !files.every((file) => file.startsWith('tenant-')),
    );
    if (period !== undefined) return folders.find(([name]) => period.isOverdue(name))?.[0] ?? '';
    const whole = folders.filter(([, files]) => files.includes(MANIFEST));
    const counted = whole.filter(
      ([name]) => !this.#isKeptAsDamaged(name) && !this.#hasEndOfAbandonedLine(name),
    );
    const allowed = this.#keep + (isStrict ? 0 : this.#placesOfOtherLines);
    if (counted.length > allowed) return `${counted.length} backups`;
    const rest = isStrict && folders.find((folder) => !whole.includes(folder));
    return rest ? `${rest[0]} with ${rest[1]}` : '';
  }

  get #keep(): number {
    const { keep } = this.#schedule;
    if (typeof keep === 'number' && Number.isInteger(keep)) return keep;
    throw new Error(`the bound on leftover backups needs a number to keep, not ${keep}`);
  }

  /**
   * Abandoned lines keep their backups until scheduled ones have replaced them. After a decision, the past of the kept
   * line has a share of its own, beside the other lines.
   */
  get #placesOfOtherLines(): number {
    const shares = hasDecision(this.#bucket.objects) ? 2 : Math.min(1, this.#lines - 1);
    const line = parseBackupName(this.#promises.newest ?? '')?.cluster;
    const decidedAt = this.#endAtDecision(line);
    const scheduled = [...this.#folders.keys()].filter((name) => {
      const key = `${name}/${MANIFEST}`;
      const isReadable = this.#bucket.objects.has(key) && !this.#bucket.isCold(key);
      if (!isReadable || this.#promises.damaged.has(name)) return false;
      const { cluster, index, isExtra } = parseManifest(this.#text(key), name);
      return cluster === line && index > decidedAt && isExtra !== true;
    });
    return shares * Math.max(0, this.#keep - scheduled.length);
  }

  /** Returns where a line ended at the operator's last decision; 0 = there is none, or the line began later. */
  #endAtDecision(line: string | undefined): number {
    const decisions = [...this.#bucket.objects.keys()].filter((key) => key.startsWith('kept-'));
    const last = decisions.sort().at(-1);
    if (last === undefined) return 0;
    const { ends }: { ends: { line: string; end: number }[] } = JSON.parse(this.#text(last));
    return ends.find((each) => each.line === line)?.end ?? 0;
  }

  #text(key: string): string {
    return Buffer.from(must(this.#bucket.objects.get(key))).toString();
  }

  /** A backup whose database somebody has deleted or truncated does not count, and stays until `keep` later ones exist. */
  #isKeptAsDamaged(name: string): boolean {
    const { objects } = this.#bucket;
    const damaged = this.#promises.damaged.get(name);
    if (!damaged?.endsWith('.sqlite')) return false;
    const text = this.#text(`${name}/${MANIFEST}`);
    const { cluster, index, databases } = parseManifest(text, name);
    const { bytes } = must(databases.find(({ file }) => file === damaged));
    if (objects.get(`${name}/${damaged}`)?.length === bytes) return false;
    const later = [...this.#folders].filter(([other, files]) => {
      const backup = must(parseBackupName(other));
      return files.includes(MANIFEST) && backup.cluster === cluster && backup.index > index;
    });
    return later.length < this.#keep;
  }

  /** Whether an earlier backup of an abandoned line has log beyond all later ones, and so the only copy of some writes. */
  #hasEndOfAbandonedLine(name: string): boolean {
    const { cluster, index } = must(parseBackupName(name));
    if (cluster === parseBackupName(this.#promises.newest ?? name)?.cluster) return false;
    const endOf = (folder: string): number =>
      Math.max(
        0,
        ...must(this.#folders.get(folder)).map((file) =>
          Number(/^log-\d+-(\d+)-/.exec(file)?.[1] ?? 0),
        ),
      );
    const later = [...this.#folders.keys()].flatMap((folder) => {
      const backup = must(parseBackupName(folder));
      return backup.cluster === cluster && backup.index > index
        ? [Math.max(backup.index, endOf(folder))]
        : [];
    });
    return later.length > 0 && endOf(name) > Math.max(...later);
  }
}
