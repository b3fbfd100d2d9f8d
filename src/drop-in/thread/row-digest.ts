import { createHash, type Hash } from 'node:crypto';
import { isBytes, type Value } from '../../common/base/index.ts';

/** The number and the hash of a sequence of rows, however they are divided into batches. */
export class RowDigest {
  count = 0;
  #hash: Hash | undefined;

  add(rows: readonly Value[][]): void {
    this.#hash ??= createHash('sha256');
    this.count += rows.length;
    let text = '';
    for (const row of rows) {
      for (const value of row) {
        if (typeof value === 'string') text += `t${value.length}:${value}`;
        else if (!isBytes(value)) text += typeof value === 'bigint' ? `i${value}` : `n${value}`;
        else {
          this.#hash.update(`${text}b${value.length}:`).update(value);
          text = '';
        }
      }
      text += ';';
    }
    this.#hash.update(text);
  }

  equals(other: RowDigest): boolean {
    return this.#hash?.copy().digest('hex') === other.#hash?.copy().digest('hex');
  }
}
