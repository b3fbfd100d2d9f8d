// Worker thread that runs the queries of a `FileReader`.

import { parentPort, workerData } from 'node:worker_threads';
import {
  COLUMN_TYPE,
  errorOfDefect,
  failure,
  failureOf,
  must,
  QuorateError,
  type RequestFailure,
  type Value,
} from '../../common/base/index.ts';
import { answerPragma, sqlValue, storedTextValue } from '../../common/sql/index.ts';
import { type Connection, Engine, type Statement } from '../../core/engine/index.ts';
import { filePages } from '../../core/pages/index.ts';
import { engineOptions, sqliteSettings } from '../../host/index.ts';
import { systemTemporaryRoot } from '../storage/temporary-directory.ts';
import { type DatabaseFile, openDatabaseFile } from './database-file.ts';
import type {
  FileQuery,
  QueryAnswer,
  QueryRequest,
  QueryThreadData,
  RowBatch,
} from './file-reader.ts';

/** A batch ends when its rows take about this much memory, of which each value takes `VALUE_BYTES` besides its content. */
const BATCH_BYTES = 256 * 1024;
const VALUE_BYTES = 16;
const READ_ONLY = failure(
  'SQLITE_READONLY',
  'a backup is read-only. For a file that you can change, use quorate restore --output FILE',
);

type Rows = RowBatch & Pick<QueryAnswer, 'hasMore'>;
const NO_ROWS: Rows = { columns: [], rows: [], hasMore: false };

const port = must(parentPort, 'not a worker thread');
const { interrupt } = workerData as QueryThreadData;
const isInterrupted = (): boolean => Atomics.load(interrupt, 0) !== 0;

let file: DatabaseFile | undefined;
let engine: Engine | undefined;
let connection: Connection | undefined;
let running: { readonly statement: Statement; readonly query: FileQuery } | undefined;

function connect(): Connection {
  const { pages, readPage } = must(file);
  // SQLite's temporary files are deleted as soon as they are open.
  const options = engineOptions(
    sqliteSettings({ dir: systemTemporaryRoot(), usesFreeSpace: true }),
  );
  engine ??= new Engine(options.module, options);
  const hooks = { progress: isInterrupted, pageRead: isInterrupted, pragma: answerPragma };
  return engine.open(filePages(pages, readPage), { readOnly: true, hooks });
}

function begin(query: FileQuery): Rows {
  endQuery();
  connection ??= connect();
  const statement = connection.prepare(query.sql);
  if (statement === undefined) return NO_ROWS;
  running = { statement, query };
  if (statement.parameterCount !== query.args.length)
    throw new QuorateError('PARAMETERS', 'the statement has a parameter without a value');
  for (const [i, value] of query.args.entries()) statement.bind(i + 1, value);
  return nextRows();
}

function nextRows(): Rows {
  const { statement, query } = must(running);
  const valueAt = (column: number): Value =>
    query.integers === 'bigint' && statement.type(column) === COLUMN_TYPE.integer
      ? statement.bigint(column)
      : statement.value(column);
  const literalAt = (column: number): string =>
    statement.type(column) === COLUMN_TYPE.text
      ? storedTextValue(statement.textBytes(column))
      : sqlValue(valueAt(column));
  const read = query.asLiterals === true ? literalAt : valueAt;
  const rows: Value[][] = [];
  let bytes = 0;
  while (bytes < BATCH_BYTES && statement.step()) {
    const { columnCount, rowBytes } = statement;
    rows.push(Array.from({ length: columnCount }, (_, column) => read(column)));
    bytes += rowBytes + columnCount * VALUE_BYTES;
  }
  const batch = { columns: statement.columns.names, rows, hasMore: bytes >= BATCH_BYTES };
  if (!batch.hasMore) endQuery();
  return batch;
}

function endQuery(): void {
  running?.statement.release();
  running = undefined;
}

/** Ends the query that has failed. After a crash of SQLite, the next one gets a new instance. */
function recoverFrom(error: unknown): RequestFailure {
  if (error instanceof QuorateError && engine?.crash === undefined) {
    endQuery();
    return error.code === READ_ONLY.code ? READ_ONLY : failureOf(error);
  }
  engine?.abandon();
  engine = undefined;
  connection = undefined;
  running = undefined;
  return failureOf(errorOfDefect(error));
}

async function perform(request: QueryRequest): Promise<Rows> {
  if (request.kind === 'query') return begin(request);
  if (request.kind === 'more') return nextRows();
  file = await openDatabaseFile('main', request.path, () => undefined);
  return NO_ROWS;
}

async function answer(request: QueryRequest): Promise<void> {
  const result = await perform(request).catch((error: unknown) => ({
    ...NO_ROWS,
    failure: recoverFrom(error),
  }));
  const message: QueryAnswer = { ...result, inTransaction: connection?.autocommit === false };
  port.postMessage(message);
}

port.on('message', (request: QueryRequest) => void answer(request));
