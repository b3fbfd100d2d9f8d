import {
  type CallOptions,
  concernsConnection,
  type Database,
  type DatabaseConnection,
  type DatabaseRequest,
  leavesState,
  runRaw,
  type StatementResult,
  type StatementText,
  scriptFailure,
  statementErrorOf,
} from '../../client/index.ts';
import { QuorateError } from '../../common/base/index.ts';
import type { Consumer, MemoryReservation } from '../../common/rights/index.ts';
import { classify, droppedTable, splitStatements } from '../../common/sql/index.ts';
import type { Identity } from '../access.ts';
import type { HttpContext } from '../http-context.ts';
import { describe } from './description.ts';
import { failureOf } from './hrana-failure.ts';
import {
  bareStatement,
  bound,
  holds,
  type Statement,
  type Step,
  type StepEnd,
  type StreamRequest,
} from './hrana-request.ts';
import { beginsReadOnly, reading, requireReading, withoutWriteLock } from './read-only.ts';
import { ResultText } from './result-text.ts';
import { partsOf, type ScriptPart } from './script-parts.ts';
import { runWholeTransaction } from './whole-transaction.ts';

/** Number of a batch's statements that are sent before the first is answered. */
const AHEAD = 32;
const INTEGERS = { integers: 'bigint' } as const;
/**
 * A pragma that is sent before DROP TABLE, in the same transaction. SQLite ignores it there, but the node takes it as a
 * request to keep other tables' rows, and refuses a DROP that would delete some through foreign keys.
 */
const KEEP_OTHERS: StatementText = {
  sql: 'PRAGMA foreign_keys = OFF',
  parameters: { kind: 'positional', values: [] },
};

interface StepResult {
  readonly end: StepEnd;
  /** `result` and `error` are JSON texts. */
  readonly result: string;
  readonly error: string;
}

const SKIPPED: StepResult = { end: undefined, result: 'null', error: 'null' };

export type StatementLimits = Pick<CallOptions, 'signal' | 'timeoutMs'>;

/** The client of a stream. */
export interface Caller extends Consumer, Identity {
  /** The database named in the client's URL; '' = the default. */
  readonly database: string;
}

/** A Hrana stream: one SQLite connection at the leader, opened on first use, that runs requests one at a time. */
export class SqlStream {
  /** A database handle that only this stream uses, so that closing the handle cancels all its running statements. */
  readonly database: Database;
  readonly readOnly: boolean;
  #connection: DatabaseConnection | undefined;
  #opening: Promise<DatabaseConnection> | undefined;
  /** True if `PRAGMA query_only` is set for a read-only transaction. */
  #readsOnly = false;
  /** True after an error rolled back the transaction, until a ROLLBACK makes the node accept statements again. */
  #isRolledBack = false;
  /** True if the connection is lost, together with its settings and temporary tables. */
  isLost = false;
  /** True once the client used settings, temp tables or `changes()`, or lost a transaction with its connection. */
  #hasState = false;
  /** True if this stream replaces an expired one, whose values such as `last_insert_rowid()` are therefore lost. */
  #isResumed: boolean;
  /** Stops counting this stream against the limit on open streams; undefined after it has been called. */
  #leave: (() => void) | undefined;

  /** Throws TOO_MANY_STREAMS. */
  constructor(context: HttpContext, caller: Caller, readOnly: boolean, isResumed = false) {
    this.database = context.database(caller.database, caller);
    try {
      this.#leave = context.streams.enter(caller, this.database.name);
    } catch (error) {
      // The stream was refused, so close its database handle, which would otherwise leak.
      this.close();
      throw error;
    }
    this.readOnly = readOnly;
    this.#isResumed = isResumed;
  }

  /** True if a new stream could replace this one without the client noticing. */
  get isReplaceable(): boolean {
    return this.isAutocommit && !this.#isRolledBack && !this.#hasState;
  }

  /**
   * True outside a transaction, including after an error has rolled one back. In that case the node refuses all
   * statements until it receives a ROLLBACK.
   */
  get isAutocommit(): boolean {
    return this.#isRolledBack || !this.#isOpen;
  }

  get #isOpen(): boolean {
    return this.#connection?.inTransaction === true;
  }

  /**
   * Runs a request and returns its response as JSON. With `isLast`, the stream closes next, so a statement that only
   * changes connection state is refused, as its effect would be lost. Throws QuorateError.
   */
  async answer(request: StreamRequest, share: MemoryReservation, isLast: boolean): Promise<string> {
    switch (request.type) {
      case 'execute':
        return `{"type":"execute","result":${await this.#execute(request.statement, share, isLast)}}`;
      case 'batch':
        return `{"type":"batch","result":${await this.#batch(request.steps, share, isLast)}}`;
      case 'sequence':
        await this.#sequence(request.sql, share, isLast);
        return '{"type":"sequence"}';
      case 'describe': {
        if (this.readOnly && this.#isOpen) requireReading(request.sql);
        const description = await describe(request.sql, this.database, this.#connection);
        return `{"type":"describe","result":${description}}`;
      }
      case 'get_autocommit':
        // The client now learns that an error rolled its transaction back. Send the ROLLBACK that the node waits for.
        if (this.#isRolledBack) await this.#connection?.execute('ROLLBACK');
        this.#isRolledBack = false;
        return `{"type":"get_autocommit","is_autocommit":${this.isAutocommit}}`;
    }
  }

  async #execute(statement: Statement, share: MemoryReservation, isLast: boolean): Promise<string> {
    const text = new ResultText(statement.wantsRows, share);
    const request: DatabaseRequest = {
      kind: 'statement',
      statements: [bound(statement)],
      rows: () => text.handler(),
    };
    let result: StatementResult;
    try {
      result = await this.run(request, { signal: text.signal }, isLast);
    } catch (error) {
      text.check(undefined);
      throw error;
    }
    text.check(this.isAutocommit && result.rowsAffected > 0 ? 'committed' : undefined);
    return text.json(result);
  }

  async #sequence(sql: string, share: MemoryReservation, isLast: boolean): Promise<void> {
    const parts = partsOf(sql, this.readOnly);
    const wasInTransaction = !this.isAutocommit;
    for (const [number, part] of parts.entries()) {
      try {
        await this.#runPart(part, share, isLast && number === parts.length - 1);
      } catch (error) {
        if (!(error instanceof QuorateError)) throw error;
        const ran = parts.slice(0, number).flatMap(({ text }) => splitStatements(text));
        const isInTransaction = !this.isAutocommit && !this.isLost;
        throw scriptFailure(error, { ran, wasInTransaction, isInTransaction });
      }
    }
  }

  async #runPart(
    { text, isStatement }: ScriptPart,
    share: MemoryReservation,
    isLast: boolean,
  ): Promise<void> {
    if (isStatement) await this.#execute(bareStatement(text, false), share, isLast);
    else {
      const connection = await this.#open();
      await this.#trackingState(() => connection.executeMultiple(text));
    }
  }

  async run(
    request: DatabaseRequest,
    limits: StatementLimits,
    isLast = false,
  ): Promise<StatementResult> {
    const options = { ...INTEGERS, ...limits };
    if (this.readOnly) return await reading(() => this.#read(request, options));
    const [statement] = request.statements;
    const { sql } = statement;
    const asked: DatabaseRequest =
      droppedTable(sql) === undefined
        ? request
        : { ...request, kind: 'batch', statements: [KEEP_OTHERS, statement] };
    const runAlone = async (): Promise<StatementResult> =>
      lastOf(await runRaw(this.database, asked, options));
    const isAbout = concernsConnection(sql);
    this.#hasState ||= isAbout;
    const asksWhatIsGone = this.#isResumed && isAbout && !leavesState(sql);
    if (asksWhatIsGone || (isLast && this.#opening === undefined)) return runAlone();
    if (isLast && !this.#isOpen && makesState(sql)) {
      // The stream is about to close. Run the statement outside of the stream's connection first, where it fails with
      // SESSION_STATE if its effect would be lost with that connection. Other errors of this trial are ignored.
      await runAlone().catch((error: unknown) => {
        if (error instanceof QuorateError && error.code === 'SESSION_STATE') throw error;
      });
    }
    const connection = await this.#open(limits);
    if (this.#readsOnly && !this.#isOpen) await this.#readOnly(connection, false);
    if (!this.#isOpen && beginsReadOnly(sql)) {
      await this.#readOnly(connection, true);
    }
    const result = await this.#trackingState(() => runRaw(connection, asked, options));
    this.#isResumed &&= lastOf(result).rowsAffected === 0;
    return lastOf(result);
  }

  /** Runs a statement for a read-only client: as a read batch, or inside a transaction under `PRAGMA query_only`. */
  async #read(request: DatabaseRequest, options: CallOptions): Promise<StatementResult> {
    const [{ sql }] = request.statements;
    if (!this.#isOpen && classify(sql).control === undefined) {
      const alone: DatabaseRequest = { ...request, kind: 'batch', mode: 'read' };
      return lastOf(await runRaw(this.database, alone, options));
    }
    requireReading(sql);
    const connection = await this.#open();
    if (!this.#readsOnly) await this.#readOnly(connection, true);
    const asked = withoutWriteLock(request);
    return lastOf(await this.#trackingState(() => runRaw(connection, asked, options)));
  }

  /** Runs `work`, and records whether an error rolled back the transaction or lost the connection. */
  async #trackingState<T>(work: () => Promise<T>): Promise<T> {
    const wasOpen = this.#isOpen;
    try {
      return await work();
    } catch (error) {
      if (error instanceof QuorateError) {
        this.#isRolledBack = wasOpen && statementErrorOf(error).outcome === 'rolled-back';
        this.isLost ||= error.code === 'CONNECTION_LOST';
        this.#hasState ||= wasOpen && this.isLost;
      }
      throw error;
    } finally {
      this.#isRolledBack &&= this.#isOpen;
    }
  }

  async #readOnly(connection: DatabaseConnection, value: boolean): Promise<void> {
    await connection.execute(`PRAGMA query_only = ${value ? 1 : 0}`);
    this.#readsOnly = value;
  }

  async #batch(steps: readonly Step[], share: MemoryReservation, isLast: boolean): Promise<string> {
    if (!this.#isOpen && !this.#readsOnly) {
      const target = isLast && this.#opening === undefined ? this.database : await this.#open();
      const whole = await runWholeTransaction(steps, target, share, this.readOnly);
      if (whole !== undefined) return whole;
    }
    const ends: StepEnd[] = [];
    const answers: (StepResult | Promise<StepResult>)[] = [];
    const answer = async (statement: Statement): Promise<StepResult> => {
      const endsAll = isLast && statement === steps.at(-1)?.statement;
      try {
        const result = await this.#execute(statement, share, endsAll);
        return { end: 'ok', result, error: 'null' };
      } catch (failure) {
        return { end: 'error', result: 'null', error: JSON.stringify(failureOf(failure)) };
      }
    };
    for (const { condition, statement } of steps) {
      const mayOverlap = condition === undefined && !this.#readsOnly && isPlain(statement);
      // Wait for the batch's earlier statements if this one depends on them or could affect them. Otherwise pipeline
      // it: send it before they are answered, so that the node can start it without a round trip.
      const waitsFor = mayOverlap ? answers.length - AHEAD : answers.length;
      while (ends.length < waitsFor) ends.push((await answers[ends.length]).end);
      const isRun = holds(condition, ends, this.isAutocommit);
      answers.push(isRun ? answer(statement) : SKIPPED);
      if (!mayOverlap) ends.push((await answers[ends.length]).end);
    }
    const all = await Promise.all(answers);
    const results = all.map(({ result }) => result).join();
    return `{"step_results":[${results}],"step_errors":[${all.map(({ error }) => error).join()}]}`;
  }

  /** Returns the stream's connection, opening it on first use. Concurrent statements of a batch get the same one. */
  async #open(limits: StatementLimits = {}): Promise<DatabaseConnection> {
    this.#opening ??= this.database.connection(limits);
    try {
      this.#connection = await this.#opening;
      return this.#connection;
    } catch (error) {
      this.#opening = undefined;
      throw error;
    }
  }

  /** Ends running statements, and rolls an open transaction back. */
  close(): void {
    void this.database.close({ graceMs: 0 });
    this.#leave?.();
    this.#leave = undefined;
  }
}

/** Whether a statement creates connection state. DETACH does not: it only removes earlier state. */
function makesState(sql: string): boolean {
  return leavesState(sql) && classify(sql).kind !== 'detach';
}

/** Returns the last result, which is that of the client's statement, since `run` may insert a PRAGMA before it. */
function lastOf(results: readonly StatementResult[]): StatementResult {
  return results[results.length - 1];
}

/** Whether a statement neither begins nor ends a transaction, nor changes the meaning of later ones. */
function isPlain({ sql }: Statement): boolean {
  const { kind, isDml } = classify(sql);
  return kind === 'select' || isDml;
}
