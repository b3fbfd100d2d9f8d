import { Marker } from '../../../adapters/index.ts';
import type { DatabaseConnection } from '../../../client/index.ts';
import { QuorateError } from '../../../common/base/index.ts';
import { UsageError } from '../../../settings/index.ts';
import type { Insert } from './inserts.ts';
import type { FileImport } from './options.ts';
import { TableWriter } from './table-writer.ts';

const SAVEPOINT = 'quorate_import';
/** A commit takes as long as replicating all rows does. */
const NO_TIMEOUT = { timeoutMs: Number.POSITIVE_INFINITY };

/**
 * Stores the rows of a file in one transaction, or with --batch in several. Within a transaction of the shell, it uses a
 * savepoint.
 */
export class ImportTransactions {
  readonly #connection: DatabaseConnection;
  readonly #writer: TableWriter;
  readonly #batchRows: number | undefined;
  readonly #signal: AbortSignal | undefined;
  readonly #isNested: boolean;
  #isOpen = false;
  #rowsInBatch = 0;
  #lastLine = 0;
  /** The first line that is not committed, once a batch is. */
  #resumeLine: number | undefined;
  /** Set during a commit: the first line behind its rows, if there is one. */
  #committing: { readonly nextLine: number | undefined } | undefined;
  rows = 0;

  constructor(connection: DatabaseConnection, file: FileImport, signal: AbortSignal | undefined) {
    this.#connection = connection;
    this.#writer = new TableWriter(connection, file.table);
    this.#batchRows = file.batchRows;
    this.#signal = signal;
    this.#isNested = connection.inTransaction;
    if (this.#isNested && file.batchRows !== undefined)
      throw new UsageError('--batch commits, so it cannot be used inside a transaction');
  }

  async begin(): Promise<void> {
    const sql = this.#isNested ? `SAVEPOINT ${SAVEPOINT}` : 'BEGIN IMMEDIATE';
    await this.#connection.execute(sql, [], { signal: this.#signal });
    this.#isOpen = true;
    this.#rowsInBatch = 0;
  }

  async add(inserts: readonly Insert[]): Promise<void> {
    const batchRows = this.#batchRows ?? Number.POSITIVE_INFINITY;
    let from = 0;
    for (let at = 0; at < inserts.length; at++) {
      const { line } = inserts[at];
      // A line of a JSON array may have several rows, and --from-line could not continue between them.
      if (this.#rowsInBatch >= batchRows && line > this.#lastLine) {
        await this.#writer.write(inserts.slice(from, at));
        await this.commit(line);
        await this.begin();
        from = at;
      }
      this.#rowsInBatch++;
      this.#lastLine = line;
    }
    await this.#writer.write(inserts.slice(from));
    this.rows += inserts.length;
  }

  /** `nextLine` is the line of the next row, if there is one. */
  async commit(nextLine?: number): Promise<void> {
    await this.#writer.finish();
    if (this.#batchRows === undefined) await this.#end(nextLine);
    else await Marker.use(this.#connection, (marker) => this.#endWith(marker, nextLine));
    this.#isOpen = false;
    this.#committing = undefined;
    this.#resumeLine = nextLine;
  }

  async #end(nextLine: number | undefined): Promise<void> {
    this.#committing = { nextLine };
    const sql = this.#isNested ? `RELEASE ${SAVEPOINT}` : 'COMMIT';
    await this.#connection.execute(sql, [], NO_TIMEOUT);
  }

  /** If the answer to COMMIT is lost, the marker tells whether the batch is stored, and so where to continue. */
  async #endWith(marker: Marker, nextLine: number | undefined): Promise<void> {
    await this.#connection.batch(marker.statementsFor().statements, 'write');
    await this.#end(nextLine).catch(async (error: unknown) => {
      if (!(error instanceof QuorateError && error.outcome === 'unknown')) throw error;
      await marker.settle(this.#connection, error);
    });
    marker.noteRecorded();
  }

  async rollBack(): Promise<void> {
    if (!this.#isOpen) return;
    const undo = this.#isNested
      ? [`ROLLBACK TO ${SAVEPOINT}`, `RELEASE ${SAVEPOINT}`]
      : ['ROLLBACK'];
    // This fails if SQLite or the node has rolled the transaction back already.
    for (const sql of undo) await this.#connection.execute(sql).catch(() => undefined);
  }

  /** Returns the error with what is stored of the file, and how to go on. */
  withOutcome(error: QuorateError): QuorateError {
    const resume = this.#resumeLine;
    const isUnknown = error.outcome === 'unknown' && this.#committing && !this.#isNested;
    let state = 'nothing was imported';
    if (isUnknown) state = this.#doubt();
    else if (resume !== undefined)
      state = `the rows before line ${resume} were imported. To continue, repeat the command with --from-line ${resume}`;
    // The client's own message has doubts about the request, but only a commit can store anything.
    const isUnanswered = error.outcome === 'unknown' && error.code !== 'INTERRUPTED';
    const message = `${isUnanswered ? 'the leader was lost or has not answered' : error.message}; ${state}`;
    if (error instanceof UsageError) return new UsageError(message);
    const rolledBack = resume === undefined && this.#isOpen ? 'rolled-back' : undefined;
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
