// Runs overlapping transactions of all kinds, and checks that plain SQLite explains all that the applications saw.
import { expect } from 'vitest';
import type { Client, Executor, ResultSet } from '../../../src/client/index.ts';
import { QuorateError, type Random, randomBelow } from '../../../src/common/base/index.ts';
import { describeRows, isWrite, Oracle } from '../oracle.ts';
import { generateOperation, type Operation, pick, type Schema } from './programs.ts';

/** What the application has seen of one statement. */
interface Seen {
  readonly operation: Operation;
  /** Read only after the transaction, to learn of gaps in AUTOINCREMENT ids. */
  result?: ResultSet;
  answer: { rows: string; changes?: number; rowid?: string } | { code: number };
}

interface Attempt {
  readonly name: string;
  readonly kind: Kind;
  readonly seen: Seen[];
  /** Ticks of one counter, for the order in real time. */
  readonly beganAt: number;
  endedAt: number;
  isCommitted: boolean;
  isConflict: boolean;
}

const KINDS = [
  'concurrent',
  'concurrent',
  'concurrent',
  'sql',
  'write',
  'pipelined',
  'alone',
] as const;
type Kind = (typeof KINDS)[number];

const RECORD = 'insert into commits (name) values (?)';

export class History {
  readonly attempts: Attempt[] = [];
  readonly #random: Random;
  readonly #schema: Schema;
  readonly #sleep: (ms: number) => Promise<void>;
  #ticks = 0;

  constructor(random: Random, schema: Schema, sleep: (ms: number) => Promise<void>) {
    this.#random = random;
    this.#schema = schema;
    this.#sleep = sleep;
  }

  /** Runs one transaction of a random kind. */
  async run(client: Client): Promise<void> {
    const kind = pick(this.#random, KINDS);
    const name = `${kind} ${this.attempts.length}`;
    const attempt: Attempt = {
      name,
      kind,
      seen: [],
      beganAt: ++this.#ticks,
      endedAt: 0,
      isCommitted: false,
      isConflict: false,
    };
    this.attempts.push(attempt);
    const db = client.database('app', { pipelined: kind === 'pipelined' });
    const later: (() => void)[] = [];
    try {
      if (kind === 'alone') await this.#runBatch(db, attempt);
      else if (kind === 'sql') {
        const connection = await db.connection();
        await connection.execute('BEGIN CONCURRENT');
        await connection.execute(
          (await this.#runBody(connection, attempt, later)) ? 'COMMIT' : 'ROLLBACK',
        );
      } else {
        const tx = await db.transaction(kind === 'concurrent' ? kind : 'write');
        await ((await this.#runBody(tx, attempt, later)) ? tx.commit() : tx.rollback());
      }
      if (attempt.isCommitted) for (const read of later) read();
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error;
      attempt.isCommitted = false;
      attempt.isConflict = error.extendedCode === 'SQLITE_BUSY_SNAPSHOT';
      if (attempt.isConflict) {
        expect(['concurrent', 'sql']).toContain(kind);
        expect(error).toMatchObject({ retryable: true, outcome: 'rolled-back' });
      } else expect(error.code, error.message).toMatch(/^SQLITE_(CONSTRAINT|ERROR)$/);
    }
    attempt.endedAt = ++this.#ticks;
    await db.close({ graceMs: 0 });
  }

  async #runBatch(db: Executor, attempt: Attempt): Promise<void> {
    const operation = {
      sql: `update t${randomBelow(this.#random, 3)} set n = n + 2 where n = ?`,
      args: [attempt.beganAt % 12],
      reading: 'all' as const,
    };
    const [{ rowsAffected }] = await db.batch([operation, { sql: RECORD, args: [attempt.name] }]);
    attempt.seen.push({ operation, answer: { rows: '[]', changes: rowsAffected } });
    attempt.isCommitted = true;
  }

  /** Returns whether the transaction is to be committed. */
  async #runBody(on: Executor, attempt: Attempt, later: (() => void)[]): Promise<boolean> {
    const random = this.#random;
    let last = attempt.beganAt % 7;
    for (let count = 1 + randomBelow(random, 5); count > 0; count--) {
      const operation = generateOperation(random, this.#schema, last);
      if (random.float() < 0.5) await this.#sleep(randomBelow(random, 12));
      const seen: Seen = { operation, answer: { rows: '[]' } };
      try {
        const rows = await read(on, seen, later);
        if (typeof rows[0]?.[0] === 'number') last = Math.abs(rows[0][0]) % 40;
      } catch (error) {
        // An error that has ended the transaction is not one of its results.
        if (!(error instanceof QuorateError) || error.outcome === 'rolled-back') throw error;
        seen.answer = { code: error.rawCode ?? 0 };
      }
      attempt.seen.push(seen);
    }
    if (random.float() < 0.1) return false;
    if (attempt.seen.some(({ operation }) => isWrite(operation) || operation.needsLock)) {
      await on.execute(RECORD, [attempt.name]);
      attempt.isCommitted = true;
    }
    return true;
  }

  /** Runs the committed transactions in plain SQLite, in the order of `db`'s table of commits. */
  async check(db: Executor): Promise<void> {
    const order = (
      await db.query<{ name: string }>('select name from commits order by position')
    ).map(({ name }) => name);
    const committed = this.attempts.filter(({ isCommitted }) => isCommitted);
    expect(order.toSorted()).toEqual(committed.map(({ name }) => name).toSorted());
    committed.sort((one, other) => order.indexOf(one.name) - order.indexOf(other.name));
    // A pipelined transaction that fails may have read what was never committed.
    const others = new Set(
      this.attempts.filter(({ isCommitted, kind }) => !isCommitted && kind !== 'pipelined'),
    );
    const oracle = new Oracle(this.#schema.statements, this.#schema.dump);
    for (let done = 0; ; done++) {
      const [before, after] = [committed.slice(0, done), committed.slice(done)];
      const fitsInTime = ({ beganAt, endedAt }: Attempt): boolean =>
        before.every((each) => each.beganAt < endedAt) &&
        after.every((each) => each.endedAt > beganAt);
      // What a transaction without effects has seen must have been true at one moment while it ran.
      for (const other of others) {
        if (fitsInTime(other) && differenceIn(oracle, other, 'rollback') === undefined)
          others.delete(other);
      }
      const next = after.at(0);
      if (next === undefined) break;
      expect(fitsInTime(next), `${next.name} has committed out of time`).toBe(true);
      expect(differenceIn(oracle, next, 'commit')).toBeUndefined();
    }
    expect([...others].map(({ name, seen }) => JSON.stringify({ name, seen }))).toEqual([]);
    const dump: string[] = [];
    for (const sql of this.#schema.dump) dump.push(describeRows(await db.query(sql)));
    expect(dump).toEqual(oracle.dump());
    oracle.close();
  }
}

/** Runs a statement, and notes what the application takes from its result. Returns the rows. */
async function read(on: Executor, seen: Seen, later: (() => void)[]): Promise<unknown[][]> {
  const { sql, args, reading } = seen.operation;
  const rows: Iterable<unknown>[] = [];
  let result: ResultSet | undefined;
  if (reading === 'first')
    rows.push(...[await on.first(sql, args)].filter((row) => row !== undefined));
  else if (typeof reading === 'number') {
    for await (const row of on.stream(sql, args)) if (rows.push(row) === reading) break;
  } else {
    result = await on.execute(sql, args);
    seen.result = result;
    rows.push(...result.rows);
  }
  const answer: Seen['answer'] = { rows: describeRows(rows) };
  if (isWrite(seen.operation) && result !== undefined) answer.changes = result.rowsAffected;
  seen.answer = answer;
  const readRowid = (): void => {
    const rowid = result && knownRowid(result);
    // 0 stands for no new row.
    if (rowid) answer.rowid = `[[${rowid}]]`;
  };
  if (reading === 'row id') readRowid();
  else if (reading === 'later row id') later.push(readRowid);
  return rows.map((row) => [...row]);
}

/** Returns undefined for an id that the result refuses to show, such as a hidden one under BEGIN CONCURRENT. */
function knownRowid(result: ResultSet): bigint | undefined {
  try {
    return result.lastInsertRowid;
  } catch (error) {
    expect(error).toMatchObject({ code: 'NOT_SUPPORTED' });
    return undefined;
  }
}

/** Runs a transaction in plain SQLite, and describes the first result that is not the one which the application saw. */
function differenceIn(
  oracle: Oracle,
  { name, seen }: Attempt,
  end: 'commit' | 'rollback',
): string | undefined {
  oracle.beginSession();
  oracle.control('begin');
  let difference: string | undefined;
  for (const { operation, answer, result } of seen) {
    if (operation.sequence !== undefined && result !== undefined) {
      // A transaction whose commit has failed no longer tells the ids of its draft.
      if (knownRowid(result) === undefined && end === 'rollback') break;
      oracle.skipIds(operation.sequence, Number(result.lastInsertRowid) - 1);
    }
    const { reading } = operation;
    const rowsMax = reading === 'first' ? 1 : typeof reading === 'number' ? reading : undefined;
    const plain = oracle.run(operation);
    let expected: Seen['answer'];
    if ('code' in plain) expected = { code: plain.code };
    else {
      expected = { rows: JSON.stringify(JSON.parse(plain.rows).slice(0, rowsMax)) };
      if ('changes' in answer) expected.changes = plain.changes;
      const rowid = 'rowid' in answer ? oracle.control('select last_insert_rowid()') : undefined;
      if (rowid !== undefined && 'rows' in rowid) expected.rowid = rowid.rows;
    }
    if (JSON.stringify(expected) === JSON.stringify(answer)) continue;
    difference = JSON.stringify({
      name,
      operation,
      answer,
      expected,
      seen: seen.map((each) => each.operation.sql),
    });
    break;
  }
  const ended = oracle.inTransaction
    ? oracle.control(difference === undefined ? end : 'rollback')
    : undefined;
  return (
    difference ?? (ended !== undefined && 'code' in ended ? `${name}: ${ended.message}` : undefined)
  );
}
