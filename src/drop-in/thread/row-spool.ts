import { tmpdir } from 'node:os';
import { deserialize, serialize } from 'node:v8';
import { must, type TemporaryFile, type Value } from '../../common/base/index.ts';
import { openTemporaryFile } from '../../common/platform/index.ts';

/** Where a batch of rows is in the file. */
interface Stored {
  readonly offset: number;
  readonly length: number;
}

/** A queue of batches of rows in a temporary file, which the first batch creates. */
export class RowSpool {
  readonly #directory: string;
  #file: TemporaryFile | undefined;
  #fileBytes = 0;
  /** A batch that cannot be written, as on a read-only or full disk, stays in memory. */
  #batches: (Stored | Value[][])[] = [];

  constructor(directory = tmpdir()) {
    this.#directory = directory;
  }

  get isEmpty(): boolean {
    return this.#batches.length === 0;
  }

  push(rows: Value[][]): void {
    const [offset, bytes] = [this.#fileBytes, serialize(rows)];
    try {
      // The cluster's disks may be encrypted, so this file always is. Any key selects that, and the file gets its own.
      this.#file ??= openTemporaryFile({ dir: this.#directory, encryptionKey: '' });
      this.#file.write(offset, bytes);
    } catch {
      this.#batches.push(rows);
      return;
    }
    this.#fileBytes += bytes.length;
    this.#batches.push({ offset, length: bytes.length });
  }

  /** Removes and returns the oldest batch, if there is one. Throws DiskError. */
  shift(): Value[][] | undefined {
    const batch = this.#batches.shift();
    if (batch === undefined || Array.isArray(batch)) return batch;
    const bytes = new Uint8Array(batch.length);
    must(this.#file).read(batch.offset, bytes);
    return deserialize(bytes);
  }

  /** Drops all batches, and the file. */
  clear(): void {
    const file = this.#file;
    this.#file = undefined;
    this.#fileBytes = 0;
    this.#batches = [];
    file?.close();
  }
}
