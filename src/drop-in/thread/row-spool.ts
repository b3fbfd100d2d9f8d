import { tmpdir } from 'node:os';
import { deserialize, serialize } from 'node:v8';
import { recordedBytes } from '../../adapters/index.ts';
import type { RowOverflow } from '../../client/index.ts';
import { isBytes, must, type TemporaryFile, type Value } from '../../common/base/index.ts';
import { openTemporaryFile } from '../../common/platform/index.ts';

/** Where a batch of rows is in the file. */
interface Stored {
  readonly offset: number;
  readonly length: number;
}

/**
 * Keeps the rows of a large result in a temporary file, until an iterator asks for them. Reading them from the cluster only
 * then would let a failover, or a slow loop, end the query halfway.
 */
export class RowSpool implements RowOverflow {
  readonly #resultBytes: number;
  readonly #directory: string;
  #file: TemporaryFile | undefined;
  #fileBytes = 0;
  /** A batch that cannot be written, as on a read-only or full disk, stays in memory. */
  #batches: (Stored | Uint8Array)[] = [];
  #attempt: object | undefined;
  #isComplete = false;

  /** The first `resultBytes` of the rows stay in the statement's result. */
  constructor(resultBytes: number, directory = tmpdir()) {
    this.#resultBytes = resultBytes;
    this.#directory = directory;
  }

  get hasRows(): boolean {
    return this.#batches.length > 0;
  }

  begin(): (rows: readonly Value[][]) => boolean {
    if (this.#isComplete) return () => true;
    this.close();
    const attempt = { bytes: 0 };
    this.#attempt = attempt;
    return (rows) => {
      if (this.#attempt !== attempt) return true;
      if (attempt.bytes <= this.#resultBytes) {
        attempt.bytes += recordedBytes('', [], rows);
        return false;
      }
      if (rows.length > 0) this.#batches.push(this.#store(serialize(rows)));
      return true;
    };
  }

  /** Called when the query has succeeded. An attempt that was given up can then no longer replace the rows. */
  complete(): void {
    this.#isComplete = true;
    this.#attempt = undefined;
  }

  #store(bytes: Uint8Array): Stored | Uint8Array {
    const offset = this.#fileBytes;
    try {
      // The cluster's disks may be encrypted, so this file always is. Any key selects that, and the file gets its own.
      this.#file ??= openTemporaryFile({ dir: this.#directory, encryptionKey: '' });
      this.#file.write(offset, bytes);
    } catch {
      return bytes;
    }
    this.#fileBytes += bytes.length;
    return { offset, length: bytes.length };
  }

  /** Removes and returns the next batch, which is never empty; undefined after the last. Throws DiskError. */
  shift(): Value[][] | undefined {
    const batch = this.#batches.shift();
    if (batch === undefined || isBytes(batch)) return batch && deserialize(batch);
    const bytes = new Uint8Array(batch.length);
    must(this.#file).read(batch.offset, bytes);
    return deserialize(bytes);
  }

  close(): void {
    const file = this.#file;
    this.#file = undefined;
    this.#fileBytes = 0;
    this.#batches = [];
    this.#attempt = undefined;
    file?.close();
  }
}
