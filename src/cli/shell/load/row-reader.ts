import type { CallOptions, Row } from '../../../client/index.ts';
import type { Value } from '../../../common/base/index.ts';

export type ReadOptions = Pick<CallOptions, 'signal'> & { readonly integers?: 'bigint' };

export interface Rows {
  readonly columns: readonly string[];
  readonly rows: readonly Row[];
}

/** What the shell needs in order to read a database. A connection to a cluster is one, and so is an open backup. */
export interface RowReader {
  readonly closed: boolean;
  readonly inTransaction: boolean;
  execute(sql: string, args?: readonly Value[], options?: ReadOptions): Promise<Rows>;
  query<R extends object = Row>(
    sql: string,
    args?: readonly Value[],
    options?: ReadOptions,
  ): Promise<R[]>;
  first<R extends object = Row>(sql: string, args?: readonly Value[]): Promise<R | undefined>;
  stream(sql: string, args?: readonly Value[], options?: ReadOptions): AsyncIterable<Row>;
}

/** The part of a `RowReader` that a transaction has too. */
export type Queries = Pick<RowReader, 'query' | 'first' | 'stream'>;
