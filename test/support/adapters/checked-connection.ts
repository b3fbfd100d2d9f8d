// An emulated connection beside plain SQLite, which gets every statement that is reported to have run.
import { Violation } from '../../../proof/sim/invariants/violation.ts';
import { isExpected } from '../../../proof/sim/workloads/expected-errors.ts';
import type { Actor } from '../../../proof/sim/workloads/workload.ts';
import { AdapterConnection, runScript } from '../../../src/adapters/connection/index.ts';
import { QuorateError } from '../../../src/common/base/index.ts';
import { classify, splitStatements } from '../../../src/common/sql/index.ts';
import { PlainSqlite, type Result } from '../../apis/sqlite.ts';

/** A call gives up after 30 s. A program's clock may be somewhat faster than the simulator's. */
const GIVES_UP_MS = 25_000;
/** Errors of a cluster that has a leader, but is too busy or too full. */
const REFUSALS = new Set(['DISK_FULL', 'OVERLOADED', 'SQLITE_BUSY', 'WRITE_QUEUE_TIMEOUT']);
const OF_SQL = ['SQLITE_ERROR', 'SQLITE_CONSTRAINT'];

export interface Counts {
  statements: number;
  lostTransactions: number;
  lostObjects: number;
  /** Transactions that have committed the connection's first temporary object. */
  keptObjects: number;
  /** Scripts that have failed after a change that stays. */
  partialScripts: number;
  /** Outcomes that stayed unknown although the connection settles them. */
  unsettled: number;
}

/** Thrown after an unknown outcome. The model no longer knows what the connection's tables contain. */
export class OutcomeUnknown extends Error {}

export class CheckedConnection {
  readonly model = new PlainSqlite();
  readonly #actor: Actor;
  readonly #settles: boolean;
  readonly #counts: Counts;
  readonly #connection: AdapterConnection;
  /** True from the loss of a transaction until the library has ended it or begun another. */
  #isLost = false;
  /** The latest statements and their results, for the message of a violation. */
  readonly #recent: string[] = [];
  /** True after DROP has removed the last temporary object, which a failover just then can keep the connection from seeing. */
  #mayMissDrop = false;
  /** Whether there were temporary objects when the model last had no transaction. */
  #hadObjects = false;

  constructor(actor: Actor, settleOutcomes: boolean, counts: Counts) {
    this.#actor = actor;
    this.#settles = settleOutcomes;
    this.#counts = counts;
    this.#connection = new AdapterConnection({
      database: actor.database,
      settleOutcomes,
      resumesTransactions: settleOutcomes && actor.number % 2 === 0,
      transaction: { mode: actor.number % 4 === 1 ? 'concurrent' : 'write' },
    });
  }

  /** Runs a statement, and returns whether it has succeeded. Throws Violation and OutcomeUnknown. */
  async run(sql: string): Promise<boolean> {
    return (await this.#run(sql)) === undefined;
  }

  /** Runs a script as `exec` does, and returns whether it has succeeded. Its error must not deny a change of `tables`. */
  async runScript(sql: string, tables: readonly string[]): Promise<boolean> {
    const connection = this.#connection;
    const wasInTransaction = connection.inTransaction;
    const before = this.#content(tables);
    const checked = {
      execute: async (statement: string) => {
        const error = await this.#run(statement);
        if (error !== undefined) throw error;
      },
      get inTransaction() {
        return connection.inTransaction;
      },
      get isAborted() {
        return connection.isAborted;
      },
    };
    const error = await failureOf(runScript(this.#actor.database, sql, checked));
    if (error === undefined) return true;
    if (wasInTransaction && !this.model.inTransaction) {
      if (error.outcome !== 'rolled-back') this.fail(`a lost transaction is ${error.outcome}`);
    } else if (this.#content(tables) !== before) {
      if (error.outcome !== 'unknown' || error.retryable) this.fail(`${sql} denies its changes`);
      this.#counts.partialScripts++;
    }
    return false;
  }

  /**
   * Sends a script whole, beside the connection, if that has no state. The model follows what the error says, so later
   * statements show a change that it denies.
   */
  async sendScript(sql: string): Promise<void> {
    if (!this.#connection.isPlain) return;
    const error = await failureOf(this.#actor.database.executeMultiple(sql));
    this.#note(sql, error);
    if (error !== undefined && error.outcome !== 'unknown') return;
    if (error !== undefined && !OF_SQL.includes(error.code)) throw new OutcomeUnknown();
    if (error !== undefined) this.#counts.partialScripts++;
    const ran = splitStatements(sql).slice(0, error?.statementIndex);
    for (const statement of ran) this.model.run(statement);
    if (this.model.inTransaction) this.model.run('rollback');
  }

  get inTransaction(): boolean {
    return this.#connection.inTransaction;
  }

  #content(tables: readonly string[]): string {
    return JSON.stringify(tables.map((name) => this.model.run(`select * from main.${name}`).rows));
  }

  #objects(): readonly (readonly unknown[])[] {
    return this.model.run("select type, name from temp.sqlite_schema where type <> 'index'").rows;
  }

  #note(sql: string, error: QuorateError | undefined): void {
    const told = error === undefined ? 'ok' : `${error.code} ${error.outcome}: ${error.message}`;
    if (this.#recent.push(`${Math.round(this.#actor.now())} ${sql}: ${told}`) > 12)
      this.#recent.shift();
  }

  async #run(sql: string): Promise<QuorateError | undefined> {
    const beganAt = this.#actor.now();
    const answer = await this.#send(sql).catch((error: unknown) => {
      if (error instanceof QuorateError) return error;
      throw error;
    });
    this.#counts.statements++;
    const failed = answer instanceof QuorateError;
    this.#note(sql, failed ? answer : undefined);
    const { kind } = classify(sql);
    const isOfSql = failed && OF_SQL.includes(answer.code);
    if (failed && kind === 'rollback') this.fail('ROLLBACK has failed');
    if (failed && !isOfSql) this.#faulted(sql, answer, this.#actor.now() - beganAt);
    else if (!this.#isLost || kind === 'begin') this.#compare(sql, answer);
    else if (!['rollback', 'rollback to', 'savepoint'].includes(kind)) {
      this.fail('a statement of a lost transaction has run');
    }
    if (['begin', 'commit', 'rollback'].includes(kind)) this.#isLost = false;
    if (!this.model.inTransaction) {
      const hasObjects = this.#objects().length > 0;
      if (kind === 'commit' && hasObjects && !this.#hadObjects) this.#counts.keptObjects++;
      if (hasObjects !== this.#hadObjects) this.#mayMissDrop = kind === 'drop' && !failed;
      this.#hadObjects = hasObjects;
    }
    return failed ? answer : undefined;
  }

  async #send(sql: string): Promise<Answer> {
    if (!sql.endsWith('-- streamed')) return await this.#connection.execute(sql, []);
    const rows: object[] = [];
    for await (const row of this.#connection.stream<object>(sql, [])) rows.push(row);
    return { rows, rowsAffected: 0, lastInsertRowid: undefined };
  }

  #compare(sql: string, answer: Answer | QuorateError): void {
    // After a failed BEGIN or COMMIT, the connection accepts a ROLLBACK that SQLite would refuse.
    if (classify(sql).kind === 'rollback' && !this.model.inTransaction) return;
    let expected: Result;
    try {
      expected = this.model.run(sql);
    } catch (error) {
      if (!(answer instanceof QuorateError) || !String(error).includes(answer.message)) {
        this.fail(`SQLite fails with ${error}`);
      }
      return;
    }
    if (answer instanceof QuorateError) this.fail('SQLite succeeds');
    const hasId = classify(sql).kind === 'insert' && expected.rowsAffected > 0;
    const id = hasId ? this.model.run('select last_insert_rowid()').rows[0][0] : undefined;
    const rows = answer.rows.map((row) => Object.values(row));
    const actual = [rows, answer.rowsAffected, hasId ? Number(answer.lastInsertRowid) : undefined];
    const [is, shouldBe] = [actual, [expected.rows, expected.rowsAffected, id]].map((each) =>
      JSON.stringify(each),
    );
    if (is !== shouldBe) this.fail(`the result is ${is}, and that of SQLite ${shouldBe}`);
  }

  /** Checks an error that SQLite would not have had, and makes the model follow what the error says. */
  #faulted(sql: string, error: QuorateError, tookMs: number): void {
    if (error.code !== 'TRANSACTION_IDLE' && !isExpected(error)) this.fail('no fault causes this');
    const wasInTransaction = this.model.inTransaction || this.#isLost;
    const isEnded = error.outcome !== undefined || classify(sql).kind === 'commit';
    if (this.model.inTransaction && isEnded) {
      this.model.run('rollback');
      this.#isLost = true;
      this.#counts.lostTransactions++;
    }
    if (error.outcome === 'unknown') {
      if (this.#settles && tookMs < GIVES_UP_MS) this.fail('the outcome was not settled');
      if (this.#settles) this.#counts.unsettled++;
      throw new OutcomeUnknown();
    }
    if (error.message.includes('temporary tables, views and triggers')) {
      if (!this.#hadObjects && !this.#mayMissDrop)
        this.fail('there was no temporary object to lose');
      for (const [type, name] of this.#objects())
        this.model.run(`drop ${type} if exists temp.${name}`);
      this.#mayMissDrop = false;
      this.#counts.lostObjects++;
    } else if (!wasInTransaction && !REFUSALS.has(error.code) && tookMs < GIVES_UP_MS) {
      // Only a stream that has already given rows cannot move to another leader.
      if (!sql.endsWith('-- streamed')) this.fail('a single statement was not repeated');
    }
  }

  /** Throws a violation, with the latest statements. */
  fail(text: string): never {
    throw new Violation('TX', `client ${this.#actor.number}: ${text}\n${this.#recent.join('\n')}`);
  }

  async close(): Promise<void> {
    await this.#connection.release('close()');
    this.model.close();
  }
}

async function failureOf(script: Promise<void>): Promise<QuorateError | undefined> {
  try {
    await script;
    return undefined;
  } catch (error) {
    if (error instanceof QuorateError) return error;
    throw error;
  }
}

interface Answer {
  readonly rows: readonly object[];
  readonly rowsAffected: number;
  readonly lastInsertRowid: bigint | undefined;
}
