import type { Disk } from '../../../common/base/index.ts';
import {
  format,
  INTEGER,
  METADATA_FIELDS,
  struct,
  type Values,
} from '../../../common/wire/index.ts';
import { RecordFile } from './record-file.ts';

const FIELDS = {
  format: format('floor', 2),
  index: INTEGER,
  term: INTEGER,
  /**
   * A copy of the durable term and vote, because the metadata files have no checksum. If those files are newer than
   * this copy, the whole floor file is ignored: a C dqlite node may have run here and truncated the log.
   */
  metadata: struct(METADATA_FIELDS),
};
export const FLOOR_FILE = new RecordFile('quorate-floor', struct(FIELDS));

/** A durable log position. A log that ends before it has lost entries, and its node must not vote (M15). */
export type Floor = Values<typeof FIELDS>;

/**
 * Maintains the floor: a recent log position that was durable. A log that ends below the floor at startup has lost
 * entries. The file is written only now and then, so it costs little. C nodes ignore it.
 */
export class DurableFloor {
  readonly #disk: Disk;
  current: Floor | undefined;
  /** Version number of the term and vote that the floor file holds a copy of; -1 while that is unknown. */
  #copiedVersion: number;

  constructor(disk: Disk, current: Floor | undefined) {
    this.#disk = disk;
    this.current = current;
    this.#copiedVersion = current?.metadata.version ?? -1;
  }

  /** Whether the floor file is known to hold a copy of this version of term and vote. */
  hasMetadataCopy(version: number): boolean {
    return this.#copiedVersion === version;
  }

  async write(floor: Floor): Promise<void> {
    // Until the write ends, the file may hold the old log position or the new one, so assume the higher one.
    if ((this.current?.index ?? 0) < floor.index) this.current = floor;
    this.#copiedVersion = -1;
    await FLOOR_FILE.store(this.#disk, floor);
    this.current = floor;
    this.#copiedVersion = floor.metadata.version;
  }

  /** Records `end` as the durable end of the log. Call before truncating, or startup would report lost entries (L7). */
  async lower(end: Floor): Promise<void> {
    if (this.current !== undefined && this.current.index > end.index) await this.write(end);
  }
}
