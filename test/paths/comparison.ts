// Runs statements on a database of the stack and on plain SQLite, step by step, and throws at the first difference.
import type { Database, Executor, ResultSet } from '../../src/client/index.ts';
import { QuorateError } from '../../src/common/base/index.ts';
import type { Call, Generator } from './generator.ts';
import { IDLE_TRIGGERS, LogMirror } from './log-mirror.ts';
import { type Answer, describeRows, isWrite, Oracle } from './oracle.ts';
import type { Stack } from './stack.ts';

/** What Quorate has made of a call. */
export type Outcome = Pick<ResultSet, 'rows' | 'rowsAffected'> | QuorateError;

export function attempt<T>(work: Promise<T>): Promise<T | QuorateError> {
  return work.catch((error: unknown) => {
    if (error instanceof QuorateError) return error;
    throw error;
  });
}

const rowsOf = ({ rows }: Pick<ResultSet, 'rows'>): string =>
  describeRows(rows.map((row) => Array.from({ length: row.length }, (_, i) => row[i])));

export class Comparison {
  readonly stack: Stack;
  readonly generator: Generator;
  readonly oracle: Oracle;
  /** The same database as the applications on the leader and on the follower have it. */
  readonly onLeader: Database;
  readonly onFollower: Database;
  #mirror: LogMirror | undefined;
  /** The latest calls, for the report of a difference. */
  readonly #history: string[] = [];

  private constructor(stack: Stack, generator: Generator, name: string) {
    this.stack = stack;
    this.generator = generator;
    this.oracle = new Oracle(
      [...generator.schema, ...(generator.isLogged ? IDLE_TRIGGERS : [])],
      generator.dump,
    );
    [this.onLeader, this.onFollower] = stack.clients.map((client) => client.database(name));
  }

  static async begin(stack: Stack, generator: Generator, name: string): Promise<Comparison> {
    const comparison = new Comparison(stack, generator, name);
    const { onLeader } = comparison;
    stack.force([]);
    for (const sql of generator.schema) await onLeader.execute(sql);
    if (generator.isLogged) comparison.#mirror = await LogMirror.begin(onLeader);
    for (const call of generator.rows()) await comparison.alone(onLeader, call);
    return comparison;
  }

  note(text: string): void {
    if (this.#history.push(text) > 30) this.#history.shift();
  }

  fail(problem: string): never {
    const { fault } = this.stack;
    const struck =
      fault?.thread && `a fault of the kind "${fault.point}" on the ${fault.thread} thread`;
    const lines = [
      problem,
      struck ?? '',
      ...this.generator.schema,
      this.#mirror ? '-- item is logged' : '…',
      ...this.#history,
    ];
    throw new Error(lines.join('\n'));
  }

  execute(executor: Executor, call: Call): Promise<Outcome> {
    this.note(`${call.sql} ${describeRows([call.args])}`);
    return attempt(executor.execute(call.sql, call.args));
  }

  /** Whether an error may come from an allocation that the test has made fail. Only such a fault may be visible. */
  isOutOfMemory(outcome: unknown): outcome is QuorateError {
    const { fault } = this.stack;
    const hasStruck = fault?.point === 'allocation' && fault.thread !== undefined;
    if (!hasStruck || !(outcome instanceof QuorateError) || fault.isReported) return false;
    fault.isReported = true;
    this.note(`-- ${outcome.code}: ${outcome.message}, ${outcome.outcome}`);
    return true;
  }

  expectAnswer(outcome: Outcome, expected: Answer): void {
    const isSame =
      outcome instanceof QuorateError
        ? 'code' in expected &&
          outcome.rawCode === expected.code &&
          expected.message.endsWith(outcome.message)
        : 'rows' in expected &&
          rowsOf(outcome) === expected.rows &&
          outcome.rowsAffected === expected.changes;
    if (isSame) return;
    const got =
      outcome instanceof QuorateError
        ? `${outcome.code} (${outcome.rawCode}): ${outcome.message}`
        : `${rowsOf(outcome)}, ${outcome.rowsAffected} changed`;
    this.fail(`Quorate answers ${got}\nSQLite answers ${JSON.stringify(expected)}`);
  }

  /** Runs a call on the oracle, and compares. An error must not claim "no effect" if SQLite has kept something. */
  check(call: Call, outcome: Outcome): void {
    const { oracle } = this;
    const isFailedWrite = outcome instanceof QuorateError && isWrite(call);
    const wasInside = oracle.inTransaction;
    const before = isFailedWrite ? oracle.dump().join() : '';
    this.expectAnswer(outcome, oracle.run(call));
    if (!isFailedWrite) return;
    const hasEnded = wasInside && !oracle.inTransaction;
    const hasEffect = !hasEnded && oracle.dump().join() !== before;
    const clean = wasInside && !hasEnded ? undefined : 'rolled-back';
    // SQLite counts a row that is written with the values that it had, so 'unknown' is right after any conflict FAIL.
    const mayKeep = /fail/.test([call.sql, ...this.generator.schema].join()) && !hasEnded;
    const allowed = hasEffect ? ['unknown'] : mayKeep ? [clean, 'unknown'] : [clean];
    if (!allowed.includes(outcome.outcome)) {
      this.fail(`the outcome of ${outcome.code} is ${outcome.outcome}, not ${allowed[0]}`);
    }
  }

  /** Runs a call outside a transaction. */
  async alone(executor: Executor, call: Call): Promise<void> {
    await this.checkAlone(call, await this.execute(executor, call));
  }

  async checkAlone(call: Call, outcome: Outcome): Promise<void> {
    if (!this.isOutOfMemory(outcome)) this.check(call, outcome);
    // Memory can run out after the commit.
    else if (outcome.outcome === 'unknown') this.oracle.run(call);
  }

  /** Compares all that is stored, as `executor` sees it. */
  async checkDump(executor: Executor): Promise<void> {
    const expected = this.oracle.dump();
    for (const [i, sql] of this.generator.dump.entries()) {
      const outcome = await attempt(executor.execute(sql));
      const got = outcome instanceof QuorateError ? outcome.message : rowsOf(outcome);
      if (got !== expected[i]) this.fail(`${sql}\nQuorate has ${got}\nSQLite has  ${expected[i]}`);
    }
  }

  /** Compares what is committed, and the log of changed rows if there is one. */
  async checkStored(): Promise<void> {
    await this.checkDump(this.onLeader);
    const problem = await this.#mirror?.problem();
    if (problem !== undefined) this.fail(problem);
  }

  /** Checks both replicas, and frees the database. */
  async end(): Promise<void> {
    for (const database of [this.onLeader, this.onFollower]) {
      await this.checkDump(database);
      await this.alone(database, { sql: 'pragma integrity_check', args: [] });
    }
    await this.onLeader.deleteDatabase();
    await Promise.all([this.onLeader.close(), this.onFollower.close()]);
    this.oracle.close();
  }
}
