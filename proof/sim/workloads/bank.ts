import type { Database, ResultSet } from '../../../src/client/index.ts';
import { randomBelow } from '../../../src/common/base/index.ts';
import { checkBank, checkOutcomes, type Outcome, type Transfer } from '../checkers/index.ts';
import { expectLocalError, expectQuorateError, outcomeOf, refuse } from './expected-errors.ts';
import { drawMode, drawWayIn } from './ways-in.ts';
import { type Actor, CALL_MS, type Statements, type TransactionalWorkload } from './workload.ts';

const ACCOUNTS = 8;
const OPENING = 100;
const UPDATE = 'UPDATE account SET amount = amount + ? WHERE id = ?';
const NOTE = 'INSERT INTO transfer VALUES (?, ?, ?, ?)';
const READ_ALL = ['SELECT id, amount FROM account', 'SELECT * FROM transfer'];

/**
 * Transfers money between accounts and records each transfer. No version of the database, however old, may have half of
 * a transfer.
 */
export class Bank implements TransactionalWorkload {
  readonly name = 'bank';
  readonly tables = `
    CREATE TABLE IF NOT EXISTS account (id INTEGER PRIMARY KEY, amount INTEGER);
    CREATE TABLE IF NOT EXISTS transfer (id INTEGER PRIMARY KEY, source, target, amount);
    INSERT OR IGNORE INTO account VALUES ${Array.from({ length: ACCOUNTS }, (_, id) => `(${id}, ${OPENING})`).join()};`;
  readonly #told = new Map<number, Outcome>();
  #lastId = 0;

  get acknowledged(): number {
    return [...this.#told.values()].filter((outcome) => outcome === 'ok').length;
  }

  step(actor: Actor): Promise<void> {
    const kind = actor.random.float();
    if (kind < 0.4) return this.#transfer(actor);
    if (kind < 0.6) return this.#transferByHand(actor);
    return this.#read(actor);
  }

  #draw({ random }: Actor): Transfer {
    const source = randomBelow(random, ACCOUNTS);
    const target = (source + 1 + randomBelow(random, ACCOUNTS - 1)) % ACCOUNTS;
    return { id: ++this.#lastId, source, target, amount: 1 + randomBelow(random, 10) };
  }

  async #transfer(actor: Actor): Promise<void> {
    const { id, source, target, amount } = this.#draw(actor);
    try {
      await actor.database.batch(
        [
          [UPDATE, [-amount, source]],
          [UPDATE, [amount, target]],
          [NOTE, [id, source, target, amount]],
        ],
        'write',
        { timeoutMs: CALL_MS },
      );
      this.#told.set(id, 'ok');
    } catch (error) {
      this.#told.set(id, outcomeOf(error));
    }
  }

  /** Writes balances that were read before, which would undo another transfer in between. */
  async #transferByHand(actor: Actor): Promise<void> {
    const transfer = this.#draw(actor);
    let committing = false;
    try {
      const mode = drawMode(actor, actor.random.float() < 0.5 ? 'write' : 'deferred');
      const { handle, options } = await drawWayIn(actor);
      const transaction = await handle.transaction(mode, options);
      try {
        await move(transaction, transfer);
        committing = true;
        await transaction.commit();
        this.#told.set(transfer.id, 'ok');
      } finally {
        transaction.close();
      }
    } catch (error) {
      this.#told.set(transfer.id, outcomeOf(error, committing));
    }
  }

  part(actor: Actor): ReturnType<TransactionalWorkload['part']> {
    const transfer = this.#draw(actor);
    return {
      run: (transaction) => move(transaction, transfer),
      end: (outcome) => this.#told.set(transfer.id, outcome),
    };
  }

  async #read({ database, random }: Actor): Promise<void> {
    const consistency = random.float() < 0.5 ? 'linearizable' : 'local';
    try {
      const options = { timeoutMs: CALL_MS, readFrom: 'any', consistency } as const;
      this.#judge(await database.batch(READ_ALL, 'read', options));
    } catch (error) {
      if (consistency === 'local') expectLocalError(error);
      else expectQuorateError(error);
    }
  }

  #judge([balances, notes]: readonly ResultSet[]): void {
    // An old replica may have the tables without their rows.
    if (balances.rows.length === 0) return;
    const accounts = new Map(balances.rows.map((row) => [Number(row.id), Number(row.amount)]));
    refuse(this.name, checkBank({ opening: OPENING, accounts, book: notes.rows.map(transferOf) }));
  }

  async check(database: Database): Promise<void> {
    const results = await database.batch(READ_ALL, 'read');
    this.#judge(results);
    const ids = results[1].rows.map(({ id }) => Number(id));
    refuse(this.name, checkOutcomes(this.#told, ids));
  }
}

async function move(transaction: Statements, transfer: Transfer): Promise<void> {
  const { id, source, target, amount } = transfer;
  for (const [account, change] of [
    [source, -amount],
    [target, amount],
  ]) {
    const row = await transaction.first<{ amount: number }>(
      'SELECT amount FROM account WHERE id = ?',
      [account],
    );
    const changed = Number(row?.amount) + change;
    await transaction.execute('UPDATE account SET amount = ? WHERE id = ?', [changed, account]);
  }
  await transaction.execute(NOTE, [id, source, target, amount]);
}

function transferOf(row: ResultSet['rows'][number]): Transfer {
  return {
    id: Number(row.id),
    source: Number(row.source),
    target: Number(row.target),
    amount: Number(row.amount),
  };
}
