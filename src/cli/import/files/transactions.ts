import { hasUnknownOutcome, isFailover, Marker, repeating } from '../../../adapters/index.ts';
import type { DatabaseConnection } from '../../../client/index.ts';
import { must, QuorateError } from '../../../common/base/index.ts';
import { UsageError } from '../../../settings/index.ts';
import type { Insert } from './inserts.ts';
import type { FileImport } from './options.ts';
import { TableWriter } from './table-writer.ts';

const SAVEPOINT = 'quorate_import';
/** A commit takes as long as replicating all rows does. */
const NO_TIMEOUT = { timeoutMs: Number.POSITIVE_INFINITY };
/** The rows of a larger batch are not kept in memory, so it cannot be sent again. */
const KEPT_ROWS_MAX = 500_000;

export interface ImportTarget {
  readonly connection: DatabaseConnection;
  /** Opens a connection in place of one that was lost with its leader. Undefined if that has settings which a new one would lack. */
  readonly reconnect: (() => Promise<DatabaseConnection>) | undefined;
  readonly signal: AbortSignal | undefined;
}

/** The rows of the transaction that is not committed yet. */
interface Batch {
  /** The SQL that creates the table, in the first transaction. */
  creation: string | undefined;
  /** All that was written, if the transaction can be repeated. */
  sent: (readonly Insert[])[] | undefined;
  rows: number;
  /** How many of the rows SQLite has inserted or updated. */
  storedRows: number;
}

/** A transaction that has run into a limit, or that an operator has cancelled, is aborted too, but not retryable. */
function isLeaderLost(error: unknown): boolean {
  return isFailover(error) && (error.code !== 'TX_ABORTED' || error.retryable);
}

/**
 * Stores the rows of a file in one transaction, or with --batch in several. Within a transaction of the shell, it uses a
 * savepoint.
 *
 * With --batch, it keeps the rows of the open transaction, since a pipe cannot be read again. If the leader is lost, it sends
 * them to the next one, unless the marker shows that they were committed.
 */
export class ImportTransactions {
  readonly #file: FileImport;
  readonly #reconnect: ImportTarget['reconnect'];
  readonly #signal: AbortSignal | undefined;
  readonly #isNested: boolean;
  #connection: DatabaseConnection;
  #writer: TableWriter;
  #batch: Batch | undefined;
  #lastLine = 0;
  /** The first line that is not committed, once a batch is. */
  #resumeLine: number | undefined;
  /** Set during a commit: the first line behind its rows, if there is one. */
  #committing: { readonly nextLine: number | undefined } | undefined;
  /** The rows that were sent. */
  rows = 0;
  /** The rows that SQLite has inserted or updated in the committed transactions. */
  storedRows = 0;

  constructor(file: FileImport, { connection, reconnect, signal }: ImportTarget) {
    this.#file = file;
    this.#connection = connection;
    this.#reconnect = file.batchRows === undefined ? undefined : reconnect;
    this.#writer = new TableWriter(connection, file.table);
    this.#signal = signal;
    this.#isNested = connection.inTransaction;
    if (this.#isNested && file.batchRows !== undefined)
      throw new UsageError('--batch commits, so it cannot be used inside a transaction');
  }

  get connection(): DatabaseConnection {
    return this.#connection;
  }

  /** Runs a step on the connection. With --batch, a step that loses its leader runs again on the next, after the earlier ones of its transaction. */
  async run<T>(step: (connection: DatabaseConnection) => Promise<T>): Promise<T> {
    const reconnect = this.#reconnect;
    if (reconnect === undefined) return await step(this.#connection);
    let attempts = 0;
    const attempt = async (): Promise<T> => {
      if (attempts++ > 0) await this.#startAgain(reconnect);
      return await step(this.#connection);
    };
    const mayRepeat = (error: unknown): boolean => this.#mayRepeat(error);
    return await repeating(this.#connection, mayRepeat, this.#signal, attempt);
  }

  #mayRepeat(error: unknown): boolean {
    const hasAllRows = this.#batch === undefined || this.#batch.sent !== undefined;
    return isLeaderLost(error) && !this.#isInDoubt(error) && hasAllRows;
  }

  /** Only a commit can store anything, whatever doubts the client has about another request. */
  #isInDoubt(error: unknown): boolean {
    return hasUnknownOutcome(error) && this.#committing !== undefined && !this.#isNested;
  }

  async #startAgain(reconnect: () => Promise<DatabaseConnection>): Promise<void> {
    this.#committing = undefined;
    await this.#connection.close();
    this.#connection = await reconnect();
    this.#writer = new TableWriter(this.#connection, this.#file.table);
    const batch = this.#batch;
    if (batch === undefined) return;
    await this.#open();
    if (batch.creation !== undefined) await this.#connection.execute(batch.creation);
    batch.storedRows = 0;
    for (const inserts of must(batch.sent)) batch.storedRows += await this.#writer.write(inserts);
  }

  async #open(): Promise<void> {
    const sql = this.#isNested ? `SAVEPOINT ${SAVEPOINT}` : 'BEGIN IMMEDIATE';
    await this.#connection.execute(sql, [], { signal: this.#signal });
  }

  /** `creation` is the SQL that creates the table, if that is missing. */
  async begin(creation?: string): Promise<void> {
    await this.run(() => this.#open());
    const sent = this.#reconnect === undefined ? undefined : [];
    this.#batch = { creation: undefined, sent, rows: 0, storedRows: 0 };
    if (creation === undefined) return;
    await this.run((connection) => connection.execute(creation));
    this.#batch.creation = creation;
  }

  async add(inserts: readonly Insert[]): Promise<void> {
    const batchRows = this.#file.batchRows ?? Number.POSITIVE_INFINITY;
    let from = 0;
    for (let at = 0; at < inserts.length; at++) {
      const { line } = inserts[at];
      // A line of a JSON array may have several rows, and --from-line could not continue between them.
      if (must(this.#batch).rows + at - from >= batchRows && line > this.#lastLine) {
        await this.#write(inserts.slice(from, at));
        await this.commit(line);
        await this.begin();
        from = at;
      }
      this.#lastLine = line;
    }
    await this.#write(inserts.slice(from));
  }

  async #write(inserts: readonly Insert[]): Promise<void> {
    const stored = await this.run(() => this.#writer.write(inserts));
    const batch = must(this.#batch);
    batch.storedRows += stored;
    batch.rows += inserts.length;
    if (batch.rows > KEPT_ROWS_MAX) batch.sent = undefined;
    batch.sent?.push(inserts);
    this.rows += inserts.length;
  }

  /** `nextLine` is the line of the next row, if there is one. */
  async commit(nextLine?: number): Promise<void> {
    await this.run(async (connection) => {
      await this.#writer.finish();
      if (this.#file.batchRows === undefined) await this.#end(nextLine);
      else await Marker.use(connection, (marker) => this.#endWith(marker, nextLine));
    });
    this.storedRows += must(this.#batch).storedRows;
    this.#batch = undefined;
    this.#committing = undefined;
    this.#resumeLine = nextLine;
  }

  async #end(nextLine: number | undefined): Promise<void> {
    this.#committing = { nextLine };
    const sql = this.#isNested ? `RELEASE ${SAVEPOINT}` : 'COMMIT';
    await this.#connection.execute(sql, [], NO_TIMEOUT);
  }

  /** If the answer to COMMIT is lost, the marker tells whether the batch is stored. */
  async #endWith(marker: Marker, nextLine: number | undefined): Promise<void> {
    await this.#connection.batch(marker.statementsFor().statements, 'write');
    await this.#end(nextLine).catch(async (error: unknown) => {
      if (!hasUnknownOutcome(error)) throw error;
      await marker.settle(this.#connection, error);
    });
    marker.noteRecorded();
  }

  async rollBack(): Promise<void> {
    if (this.#batch === undefined) return;
    const undo = this.#isNested
      ? [`ROLLBACK TO ${SAVEPOINT}`, `RELEASE ${SAVEPOINT}`]
      : ['ROLLBACK'];
    // This fails if SQLite or the node has rolled the transaction back already.
    for (const sql of undo) await this.#connection.execute(sql).catch(() => undefined);
  }

  /** Returns the error with what is stored of the file, and how to go on. */
  withOutcome(error: QuorateError): QuorateError {
    const resume = this.#resumeLine;
    const isUnknown = this.#isInDoubt(error);
    let state = 'nothing was imported';
    if (isUnknown) state = this.#doubt();
    else if (resume !== undefined)
      state = `the rows before line ${resume} were imported. To continue, repeat the command with --from-line ${resume}`;
    // The client's own message has doubts about the request, or advice for the owner of a connection.
    const isUnanswered =
      isLeaderLost(error) || (error.outcome === 'unknown' && error.code !== 'INTERRUPTED');
    const message = `${isUnanswered ? 'the leader was lost or has not answered' : error.message}; ${state}`;
    if (error instanceof UsageError) return new UsageError(message);
    const rolledBack =
      resume === undefined && this.#batch !== undefined ? 'rolled-back' : undefined;
    const outcome = isUnknown ? 'unknown' : rolledBack;
    const code = error.code === 'OUTCOME_UNKNOWN' && !isUnknown ? 'CONNECTION_LOST' : error.code;
    return new QuorateError(code, message, { outcome, cause: error });
  }

  #doubt(): string {
    const [resume, next] = [this.#resumeLine, this.#committing?.nextLine];
    const ifNot = resume === undefined ? 'as it is' : `with --from-line ${resume}`;
    const ifSo =
      next === undefined ? 'the import is complete' : `repeat the command with --from-line ${next}`;
    return `it is not known whether the last commit has succeeded. Look for the row of line ${this.#lastLine} in the table. If it is there, ${ifSo}. Otherwise repeat the command ${ifNot}`;
  }
}
