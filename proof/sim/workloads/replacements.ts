import { type Database, databaseHandleOf } from '../../../src/client/index.ts';
import { QuorateError } from '../../../src/common/base/index.ts';
import { Violation } from '../invariants/violation.ts';
import { expectQuorateError } from './expected-errors.ts';
import { type Actor, CALL_MS, type Workload } from './workload.ts';

const OPTIONS = { timeoutMs: CALL_MS };
const TABLE = 'CREATE TABLE IF NOT EXISTS mark (token INTEGER)';
const MARK = 'INSERT INTO mark VALUES (?)';
/** The database whose content is restored. It has the same schema as the others, and no rows. */
const ORIGINAL = 'original.db';
/** Too long for a fast path, so the draft is built again on a reader. */
const LARGE_BYTES = 70_000;

/**
 * A client restores a database, or deletes it and creates it again, while its concurrent transaction there is open. That
 * transaction has read nothing that could differ, and must not commit all the same.
 */
export class Replacements implements Workload {
  readonly name = 'replacements';
  readonly tables = '';
  /** Counts the transactions whose database was replaced. */
  acknowledged = 0;
  /** Databases on which no request is under way or in doubt. */
  readonly #free: string[] = [];
  /** The tokens of transactions that must not commit, by their database. */
  readonly #doomed = new Map<string, number>();
  #hasOriginal = false;
  #lastToken = 0;

  async step(actor: Actor): Promise<void> {
    const token = ++this.#lastToken;
    const name = this.#free.pop() ?? `replaced-${token}.db`;
    const handle = databaseHandleOf(actor.database);
    const [original, database] = [handle.observer(ORIGINAL), handle.observer(name)];
    try {
      if (!this.#hasOriginal) await original.execute(TABLE, [], OPTIONS);
      this.#hasOriginal = true;
      await database.execute(TABLE, [], OPTIONS);
      await this.#replace(actor, original, database, token);
      this.#free.push(name);
    } catch (error) {
      if (!isRefusal(error)) expectQuorateError(error);
    } finally {
      await Promise.all([original.close(), database.close()]);
    }
  }

  async #replace(
    { random }: Actor,
    original: Database,
    database: Database,
    token: number,
  ): Promise<void> {
    const connection = random.float() < 0.3 ? await database.connection(OPTIONS) : undefined;
    try {
      const transaction = await (connection ?? database).transaction('concurrent', OPTIONS);
      await transaction.execute(MARK, [token]);
      if (random.float() < 0.5) await original.copyTo(database.name, { replace: true });
      else {
        await database.deleteDatabase(OPTIONS);
        await database.execute(TABLE, [], OPTIONS);
      }
      this.#doomed.set(database.name, token);
      this.acknowledged++;
      try {
        if (random.float() < 0.3)
          await transaction.execute('SELECT length(?)', [new Uint8Array(LARGE_BYTES)]);
        await transaction.commit();
      } catch (error) {
        if (error instanceof QuorateError && error.extendedCode === 'SQLITE_BUSY_SNAPSHOT') {
          await this.#verify(database, token);
          this.#doomed.delete(database.name);
          return;
        }
        throw error;
      }
      throw new Violation('M35', `transaction ${token} commits into the new ${database.name}`);
    } finally {
      await connection?.close();
    }
  }

  async #verify(database: Database, token: number): Promise<void> {
    const row = await database.first('SELECT 1 FROM mark WHERE token = ?', [token]);
    if (row !== undefined)
      throw new Violation('M35', `transaction ${token} has written to the new ${database.name}`);
  }

  async check(database: Database): Promise<void> {
    for (const [name, token] of this.#doomed) {
      const own = databaseHandleOf(database).observer(name);
      await this.#verify(own, token).finally(() => own.close());
    }
  }
}

/** A restore and a deletion are refused until all members are known to run Quorate. */
function isRefusal(error: unknown): boolean {
  if (!(error instanceof QuorateError)) return false;
  return error.code === 'NOT_SUPPORTED' || error.message.includes('must be known to run Quorate');
}
