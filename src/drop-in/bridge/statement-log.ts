import {
  type ExternalStatement,
  type ExternalWrite,
  RECORD_BYTES_MAX,
  recordedBytes,
} from '../../adapters/index.ts';
import { copyOfBytes, isBytes, must, type Value } from '../../common/base/index.ts';
import type { Report, Sample } from '../handover.ts';

/** The statements that have run on the caller's thread in one transaction, for its reports and for a failover. */
export class StatementLog {
  /** Undefined once they are too many to be run again. */
  #statements: ExternalStatement[] | undefined = [];
  #count = 0;
  #bytes = 0;
  #reportedCount = 0;
  #reportedBytes = 0;
  /** The first run of each write since the last report. */
  readonly #writes = new Map<string, ExternalWrite>();
  #samples: Sample[] = [];

  get hasNews(): boolean {
    return this.#count > this.#reportedCount;
  }

  /** The statement's rows may go to the application afterwards, but not its values. */
  add(statement: ExternalStatement, isWrite: boolean): void {
    const { sql, values, rows, rowsAffected } = statement;
    this.#count++;
    this.#bytes += recordedBytes(sql, values, rows);
    if (isWrite && !this.#writes.has(sql)) this.#writes.set(sql, { sql, values, rowsAffected });
    if (this.#bytes > RECORD_BYTES_MAX) this.#statements = undefined;
    this.#statements?.push(
      rows.length === 0 ? statement : { ...statement, rows: rows.map(copied) },
    );
  }

  addSample(sample: Sample): void {
    this.#samples.push(sample);
  }

  /** Returns what was added since the last call. */
  takeNews(): Pick<Report, 'from' | 'to' | 'bytes' | 'writes' | 'samples'> {
    const news = {
      from: this.#reportedCount,
      to: this.#count,
      bytes: this.#bytes - this.#reportedBytes,
      writes: [...this.#writes.values()],
      samples: this.#samples,
    };
    this.#reportedCount = this.#count;
    this.#reportedBytes = this.#bytes;
    this.#writes.clear();
    this.#samples = [];
    return news;
  }

  slice(from: number, to: number): readonly ExternalStatement[] {
    return must(this.#statements).slice(from, to);
  }
}

/** The application may change the rows and blobs that it gets. */
function copied(row: readonly Value[]): Value[] {
  return row.map((value) => (isBytes(value) ? copyOfBytes(value) : value));
}
