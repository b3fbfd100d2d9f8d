import type { FileReader } from '../../backups/index.ts';
import { type Row, rowFactory, rowsAs } from '../../client/index.ts';
import { QuorateError, type Value } from '../../common/base/index.ts';
import type { ReadOptions, RowReader, Rows } from './load/row-reader.ts';

/** The shell's connection to a database of a backup. */
export class BackupConnection implements RowReader {
  readonly name: string;
  /** Says which state of the database this is. */
  readonly state: string;
  readonly closed = false;
  readonly #reader: FileReader;
  readonly #timeoutMs: number | undefined;

  /** `timeoutMs` limits each statement; undefined = there is no limit. */
  constructor(name: string, state: string, reader: FileReader, timeoutMs: number | undefined) {
    this.name = name;
    this.state = state;
    this.#reader = reader;
    this.#timeoutMs = timeoutMs;
  }

  get inTransaction(): boolean {
    return this.#reader.inTransaction;
  }

  /** Yields the result in at least one part. Throws SQLite's errors, INTERRUPTED and TIMEOUT. */
  async *parts(
    sql: string,
    args: readonly Value[] = [],
    { integers, signal, asLiterals }: ReadOptions & { readonly asLiterals?: boolean } = {},
  ): AsyncGenerator<Rows> {
    const stop = new AbortController();
    const interrupt = (): void => stop.abort(new QuorateError('INTERRUPTED', 'stopped by Ctrl-C'));
    const expire = (): void =>
      stop.abort(new QuorateError('TIMEOUT', `no result within ${this.#timeoutMs} ms (--timeout)`));
    const timer = this.#timeoutMs === undefined ? undefined : setTimeout(expire, this.#timeoutMs);
    if (signal?.aborted) interrupt();
    signal?.addEventListener('abort', interrupt);
    try {
      const query = { sql, args, integers: integers ?? 'auto', asLiterals } as const;
      for await (const { columns, rows } of this.#reader.batches(query, stop.signal))
        yield { columns, rows: rows.map(rowFactory(columns, 'indexed')) };
    } finally {
      clearTimeout(timer);
      signal?.removeEventListener('abort', interrupt);
    }
  }

  async execute(sql: string, args?: readonly Value[], options?: ReadOptions): Promise<Rows> {
    const parts: Rows[] = [];
    for await (const part of this.parts(sql, args, options)) parts.push(part);
    return { columns: parts[0].columns, rows: parts.flatMap(({ rows }) => rows) };
  }

  async query<R extends object = Row>(
    sql: string,
    args?: readonly Value[],
    options?: ReadOptions,
  ): Promise<R[]> {
    return rowsAs<R>((await this.execute(sql, args, options)).rows);
  }

  async first<R extends object = Row>(
    sql: string,
    args?: readonly Value[],
  ): Promise<R | undefined> {
    return (await this.query<R>(sql, args))[0];
  }

  async *stream(sql: string, args?: readonly Value[], options?: ReadOptions): AsyncGenerator<Row> {
    for await (const { rows } of this.parts(sql, args, options)) yield* rows;
  }
}
