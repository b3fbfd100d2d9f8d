import type { Integers, Transactional } from '../../client/public.ts';
import type { Value } from '../../common/base/index.ts';
import { AdapterConnection, type AdapterResult } from '../connection/index.ts';
import { Counters } from './counters.ts';
import { vacuumTarget, withoutFileSetting, writeCopy } from './files.ts';
import type { OpenedDatabase } from './in-memory.ts';
import { withoutInternalTables } from './internal-tables.ts';
import { WritableSchema } from './writable-schema.ts';

/**
 * A connection for programs that were written for a SQLite driver, and so expect a file: it adds pragmas about files,
 * VACUUM INTO, `writable_schema`, and counters that last from one statement to the next.
 */
export class DriverConnection {
  readonly #opened: OpenedDatabase;
  readonly #connection: AdapterConnection;
  readonly #schema: WritableSchema;
  readonly #counters: Counters;

  constructor(opened: OpenedDatabase) {
    this.#opened = opened;
    this.#connection = new AdapterConnection(opened);
    this.#counters = new Counters(this.#connection);
    this.#schema = new WritableSchema(opened.database, this.#connection);
  }

  get database(): Transactional {
    return this.#opened.database;
  }

  get inTransaction(): boolean {
    return this.#connection.inTransaction;
  }

  get isAborted(): boolean {
    return this.#connection.isAborted;
  }

  get isPlain(): boolean {
    return this.#connection.isPlain;
  }

  get counters(): { readonly changes: number; readonly lastInsertRowid: bigint } {
    const { changes, lastInsertRowid } = this.#counters.current;
    return { changes: Number(changes), lastInsertRowid };
  }

  /** Runs one statement, and returns each row as an array. */
  async execute(
    text: string,
    values: readonly unknown[],
    integers?: Integers,
  ): Promise<AdapterResult<Value[]>> {
    this.#opened.reportBusy?.(true);
    try {
      return await this.#execute(text, values, integers);
    } finally {
      this.#opened.reportBusy?.(this.inTransaction);
    }
  }

  async #execute(
    text: string,
    values: readonly unknown[],
    integers?: Integers,
  ): Promise<AdapterResult<Value[]>> {
    const connection = this.#connection;
    const sql = withoutInternalTables(withoutFileSetting(text));
    const fileQuery = connection.inTransaction ? undefined : vacuumTarget(sql);
    if (fileQuery !== undefined) {
      await writeCopy(this.database, (await connection.arrays(fileQuery, values)).rows[0][0]);
      return { columns: [], rows: [], rowsAffected: 0, lastInsertRowid: undefined };
    }
    const result = await (this.#schema.execute(sql, values) ??
      this.#counters.run(sql, values, integers));
    this.#counters.note(sql, result);
    return result;
  }

  /** Yields the rows of a statement for which `isStreamable` is true, as plain objects. */
  async *stream<R>(sql: string, values: readonly unknown[]): AsyncGenerator<R, undefined> {
    this.#opened.reportBusy?.(true);
    try {
      yield* this.#connection.stream<R>(
        withoutInternalTables(sql),
        values,
        undefined,
        this.#counters.current,
      );
    } finally {
      this.#opened.reportBusy?.(this.inTransaction);
    }
  }

  /** Rolls back an open transaction. */
  async close(): Promise<void> {
    await this.#connection.release('close()');
    this.#opened.reportBusy?.(false);
    await this.#opened.close?.();
  }
}
