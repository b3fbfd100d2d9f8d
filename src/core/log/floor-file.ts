import type { Disk } from '../../common/base/index.ts';
import { format, INTEGER, METADATA_FIELDS, struct, type Values } from '../../common/wire/index.ts';
import { RecordFile } from './record-file.ts';

const FIELDS = {
  format: format('floor', 2),
  index: INTEGER,
  term: INTEGER,
  /**
   * A copy of the durable term and vote, whose own files have no checksum. The floor is valid only while the metadata
   * has this version, because a C node that truncates the log raises the version.
   */
  metadata: struct(METADATA_FIELDS),
};
export const FLOOR_FILE = new RecordFile('quorate-floor', struct(FIELDS));

/** A durable log position. A log that ends before it has lost entries (M15). */
export type Floor = Values<typeof FIELDS>;

/**
 * The durable floor: a recent position up to which the log was durable. It is written often enough to notice lost
 * entries, and too seldom to cost anything. C nodes ignore it.
 */
export class DurableFloor {
  readonly #disk: Disk;
  current: Floor | undefined;
  /** Metadata version in the last completed write of the floor file; -1 while that is unknown. */
  #vouched: number;

  constructor(disk: Disk, current: Floor | undefined) {
    this.#disk = disk;
    this.current = current;
    this.#vouched = current?.metadata.version ?? -1;
  }

  /** Whether the file certainly has this version of the metadata. */
  vouchesFor(version: number): boolean {
    return this.#vouched === version;
  }

  async write(floor: Floor): Promise<void> {
    // During the write, either the old or the new floor may be on disk, so remember the higher one.
    if ((this.current?.index ?? 0) < floor.index) this.current = floor;
    this.#vouched = -1;
    await FLOOR_FILE.store(this.#disk, floor);
    this.current = floor;
    this.#vouched = floor.metadata.version;
  }

  /** Call this before removing the entries after `end`, or the next startup would consider them lost (L7). */
  async lower(end: Floor): Promise<void> {
    if (this.current !== undefined && this.current.index > end.index) await this.write(end);
  }
}
