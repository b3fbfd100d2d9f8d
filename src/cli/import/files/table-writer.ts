import { type DatabaseConnection, failureDetails, importBatch } from '../../../client/index.ts';
import { QuorateError } from '../../../common/base/index.ts';
import { formatLiteral, quoteIdentifier } from '../../../common/sql/index.ts';
import { isForeignKeyViolation } from '../../loading/missing-references.ts';
import { explainRefusal } from '../../loading/refused-write.ts';
import { combined } from './combined-inserts.ts';
import type { Insert } from './inserts.ts';

/** Inserts rows within the open transaction, and names the line of one that SQLite refuses. */
export class TableWriter {
  readonly #connection: DatabaseConnection;
  readonly #table: string;
  readonly #temporaryIndexes: string[] = [];

  constructor(connection: DatabaseConnection, table: string) {
    this.#connection = connection;
    this.#table = table;
  }

  /**
   * Resolves to the number of rows that SQLite has inserted or updated. If it refuses combined rows, they are sent singly.
   * That finds the line, and follows the table's ON CONFLICT.
   */
  async write(inserts: readonly Insert[]): Promise<number> {
    if (inserts.length === 0) return 0;
    const statements = combined(inserts);
    try {
      return await importBatch(this.#connection, statements);
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error;
      if (!isOfStatement(error)) throw at(`at line ${inserts[0].line}`, error);
      if (failureDetails(error)?.inTransaction !== false) return await this.#writeSingly(inserts);
      // A trigger's RAISE(ROLLBACK) has ended the transaction.
      const { firstLine, lastLine } = statements[error.statementIndex];
      throw at(`line ${firstLine}${lastLine > firstLine ? ` to ${lastLine}` : ''}`, error);
    }
  }

  async #writeSingly(inserts: readonly Insert[]): Promise<number> {
    try {
      return await importBatch(this.#connection, inserts);
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error;
      if (!isForeignKeyViolation(error) || !(await this.#deferSelfReferences()))
        throw await this.#withLine(error, inserts);
      return await this.write(inserts);
    }
  }

  /** Call this before each commit. */
  async finish(): Promise<void> {
    for (const index of this.#temporaryIndexes.splice(0))
      await this.#connection.execute(`DROP INDEX ${index}`);
  }

  async #withLine(error: QuorateError, inserts: readonly Insert[]): Promise<QuorateError> {
    if (!isOfStatement(error)) return at(`at line ${inserts[0].line}`, error);
    const { line, shape, parameters } = inserts[error.statementIndex];
    const rows = [`(${parameters.values.map(formatLiteral)})`];
    const write = { table: this.#table, head: shape.head, rows };
    const { message } = await explainRefusal(this.#connection, write, error);
    return at(`line ${line}`, error, message);
  }

  /**
   * Lets rows of a self-referencing table refer to later rows of the file, by deferring foreign key checks to COMMIT.
   * SQLite then looks for rows that refer to each new row, so this also adds temporary indexes to avoid full scans.
   * Returns false if the table does not refer to itself, or if the checks are already deferred.
   */
  async #deferSelfReferences(): Promise<boolean> {
    if (this.#temporaryIndexes.length > 0) return false;
    const keys = await this.#connection.query<{ columns: string }>(
      `SELECT group_concat(printf('"%w"', "from")) AS columns FROM pragma_foreign_key_list(?1)
       WHERE "table" = ?1 COLLATE NOCASE GROUP BY id`,
      [this.#table],
    );
    if (keys.length > 0) await this.#connection.execute('PRAGMA defer_foreign_keys = ON');
    for (const [i, { columns }] of keys.entries()) {
      const index = `quorate_import_${i}`;
      const table = quoteIdentifier(this.#table);
      await this.#connection.execute(`CREATE INDEX ${index} ON ${table}(${columns})`);
      this.#temporaryIndexes.push(index);
    }
    return keys.length > 0;
  }
}

function isOfStatement(error: QuorateError): error is QuorateError & { statementIndex: number } {
  return error.code.startsWith('SQLITE_') && error.statementIndex !== undefined;
}

function at(place: string, error: QuorateError, message = error.message): QuorateError {
  const { code, outcome, retryable } = error;
  return new QuorateError(code, `${place}: ${message}`, { cause: error, outcome, retryable });
}
