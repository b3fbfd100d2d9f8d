import type { Database, Job } from '../../../src/client/index.ts';
import { QuorateError, randomBelow } from '../../../src/common/base/index.ts';
import { ROW_LOG } from '../../../src/common/sql/index.ts';
import {
  checkChanges,
  checkCopy,
  checkKeyed,
  checkRuns,
  checkTurns,
  type KeyedAnswer,
  type ToldChange,
  type Turn,
} from '../checkers/index.ts';
import { isExpected, refuse } from './expected-errors.ts';
import { type Actor, CALL_MS, type Workload } from './workload.ts';

/** Number of newest keys whose writes are repeated. */
const KEYS_AGAIN = 5;
const TABLE = 'turn';
/**
 * Number of different items, so that the same ones change again and again, and how many change at a time. Their texts
 * make the table and its log several megabytes large.
 */
const ITEMS = 1_000;
const ITEMS_AT_ONCE = 50;
const CHARACTERS_MAX = 3_000;
/** The log keeps 64 MiB, give or take an entry. Long runs write more than that, and faster than the listeners read. */
const FULL_LOG_BYTES = 63 * 2 ** 20;

/** What a listener has made of the changed rows of `item`, as a search index would. */
interface Copy {
  /** Index of the last change, 0 = begin with the rows that are there. */
  after: number;
  readonly rows: Map<number, object>;
}

/**
 * What copies of a service do together: payments that others repeat, rows that are numbered under a lock, a job that
 * runs in one place, and listeners to tables and rows that stop and resume.
 */
export class Coordination implements Workload {
  readonly name = 'coordination';
  readonly tables = `
    CREATE TABLE IF NOT EXISTS paid (key INTEGER);
    CREATE TABLE IF NOT EXISTS ${TABLE} (n INTEGER PRIMARY KEY, token INTEGER);
    CREATE TABLE IF NOT EXISTS ran (time INTEGER);
    CREATE TABLE IF NOT EXISTS item (id INTEGER PRIMARY KEY, name INTEGER UNIQUE, text);`;
  acknowledged = 0;
  #lastKey = 0;
  readonly #answers: KeyedAnswer[] = [];
  readonly #turns: number[] = [];
  readonly #told = new Map<number, ToldChange[]>();
  readonly #copies = new Map<number, Copy>();
  readonly #jobs = new Map<number, Job>();
  #failure: { readonly error: unknown } | undefined;

  async step(actor: Actor): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure.error;
    if (!this.#jobs.has(actor.number)) this.#jobs.set(actor.number, this.#takePart(actor));
    const kind = actor.random.float();
    try {
      if (kind < 0.3) await this.#pay(actor);
      else if (kind < 0.6) await this.#takeTurn(actor);
      else if (kind < 0.8) await this.#edit(actor);
      else await this.#listen(actor);
    } catch (error) {
      expect(error);
    }
  }

  async #pay({ database, random }: Actor): Promise<void> {
    const isNew = this.#lastKey === 0 || random.float() < 0.5;
    const key = isNew
      ? ++this.#lastKey
      : Math.max(1, this.#lastKey - randomBelow(random, KEYS_AGAIN));
    const sql = 'INSERT INTO paid VALUES (?) RETURNING random() AS answer';
    const options = { key: `payment ${key}`, timeoutMs: CALL_MS };
    const row = await database.first(sql, [key], options);
    this.acknowledged++;
    this.#answers.push({ key, answer: String(row?.answer) });
  }

  async #takeTurn(actor: Actor): Promise<void> {
    const { database } = actor;
    const options = { timeoutMs: CALL_MS };
    await database.lock('turns', options, async (lock) => {
      const row = await database.first(`SELECT max(n) AS n FROM ${TABLE}`, [], options);
      // Gives others time to do the same. Without the lock, the key would be taken by then.
      await actor.pause();
      const values = [Number(row?.n ?? 0) + 1, lock.token];
      const { index } = await lock.execute(`INSERT INTO ${TABLE} VALUES (?, ?)`, values, options);
      this.acknowledged++;
      if (index > 0) this.#turns.push(index);
    });
  }

  async #edit({ database, random }: Actor): Promise<void> {
    const [first, name] = [randomBelow(random, ITEMS), randomBelow(random, ITEMS)];
    const last = first + randomBelow(random, ITEMS_AT_ONCE);
    const kind = random.float();
    const options = { timeoutMs: CALL_MS };
    if (kind < 0.6) {
      // A row can take the place of two others: that with its id, and that with its name.
      const sql = `
        REPLACE INTO item WITH n (i) AS (SELECT ?1 UNION ALL SELECT i + 1 FROM n WHERE i < ?2)
        SELECT i, i - ?1 + ?3, hex(zeroblob((i * ?4) % ${CHARACTERS_MAX / 2})) FROM n`;
      await database.execute(sql, [first, last, name, randomBelow(random, ITEMS)], options);
    } else if (kind < 0.8) {
      const sql = 'UPDATE OR REPLACE item SET name = name + 1 WHERE id BETWEEN ? AND ?';
      await database.execute(sql, [first, last], options);
    } else {
      await database.execute('DELETE FROM item WHERE id BETWEEN ? AND ?', [first, last], options);
    }
    this.acknowledged++;
  }

  /** Continues after the last change, and stops after a while. */
  async #listen(actor: Actor): Promise<void> {
    const { number, database, random } = actor;
    const controller = new AbortController();
    void actor.pause().then(() => controller.abort());
    const { signal } = controller;
    if (random.float() < 0.5) await this.#follow(number, database, signal, () => false);
    else await this.#copy(this.#copyOf(number), database, signal, () => false);
  }

  #copyOf(listener: number): Copy {
    const copy = this.#copies.get(listener) ?? { after: 0, rows: new Map() };
    this.#copies.set(listener, copy);
    return copy;
  }

  async #copy(
    copy: Copy,
    database: Database,
    signal: AbortSignal | undefined,
    enough: (id: unknown) => boolean,
  ): Promise<void> {
    if (copy.after === 0) copy.rows.clear();
    const changes = database.changes({ rows: ['item'], after: copy.after, signal });
    try {
      for await (const { index, old, new: row } of changes) {
        if (old !== null) copy.rows.delete(Number(old.id));
        if (row !== null) copy.rows.set(Number(row.id), row);
        copy.after = index;
        if (enough(row?.id)) return;
      }
    } catch (error) {
      const isLost = error instanceof QuorateError && error.code === 'CHANGES_LOST';
      if (!isLost || !(await isOutrun(copy, database))) throw error;
      copy.after = 0;
      await this.#copy(copy, database, signal, enough);
    }
  }

  async #follow(
    listener: number,
    database: Database,
    signal: AbortSignal | undefined,
    enough: (index: number) => boolean,
  ): Promise<void> {
    const told = this.#told.get(listener) ?? [];
    this.#told.set(listener, told);
    const after = told.at(-1)?.index ?? 0;
    // Listens to all tables, since a missing change is only noticed beside others.
    for await (const change of database.changes({ after, signal })) {
      told.push(change);
      if (enough(change.index)) return;
    }
  }

  #takePart({ database }: Actor): Job {
    const onError = (error: unknown): void => {
      try {
        expect(error);
      } catch {
        this.#failure ??= { error };
      }
    };
    // Without the lock, so that only the unique start of each run keeps a time from being recorded twice.
    return database.once('tick', { every: '2s', onError }, async (_, time) => {
      await database.execute('INSERT INTO ran VALUES (?)', [time.getTime()], {
        timeoutMs: CALL_MS,
      });
    });
  }

  async heal(): Promise<void> {
    await Promise.all([...this.#jobs.values()].map((job) => job.close()));
  }

  async check(database: Database): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure.error;
    const paid = await database.query<{ key: number }>('SELECT key FROM paid');
    refuse(
      this.name,
      checkKeyed(
        this.#answers,
        paid.map(({ key }) => key),
      ),
    );
    const turns = await database.query<Turn>(`SELECT n, token FROM ${TABLE} ORDER BY n`);
    refuse(this.name, checkTurns(turns));
    const runs = await database.query<{ time: number }>('SELECT time FROM ran');
    refuse(this.name, checkRuns(runs.map(({ time }) => time)));
    const { index } = await database.execute(`INSERT INTO ${TABLE} VALUES (-1, 0)`);
    for (const [listener, told] of this.#told) {
      await this.#follow(listener, database, undefined, (last) => last >= index);
      refuse(this.name, checkChanges(told, TABLE, [...this.#turns, index]));
    }
    const end = 2 * ITEMS;
    await database.execute("INSERT INTO item VALUES (?, -1, '')", [end]);
    const items = await database.query<{ id: number }>('SELECT * FROM item ORDER BY id');
    for (const copy of this.#copies.values()) {
      try {
        await this.#copy(copy, database, undefined, (id) => id === end);
      } catch (error) {
        if (copy.after > 0) throw error;
        // In worlds where some members never say what they are, the log of changed rows cannot begin.
        expect(error);
        continue;
      }
      refuse(this.name, checkCopy([...copy.rows.values()], items));
    }
  }
}

/** Whether the log is full, and begins after the last change of a copy. Nothing else excuses CHANGES_LOST. */
async function isOutrun({ after }: Copy, database: Database): Promise<boolean> {
  const sql = `
    SELECT min(number) > ? AND max(offset) - min(offset) > ? AS isOutrun FROM ${ROW_LOG} WHERE number > 0`;
  const row = await database.first(sql, [after, FULL_LOG_BYTES], { timeoutMs: CALL_MS });
  return after > 0 && row?.isOutrun === 1;
}

/** Throws errors that faults do not explain. */
function expect(error: unknown): void {
  if (isExpected(error)) return;
  const code = error instanceof QuorateError ? error.code : '';
  // The log of changed rows cannot begin while a member does not say what it is.
  if (!['LOCK_LOST', 'ABORTED', 'CLOSED', 'SCHEMA_UNUSABLE'].includes(code)) throw error;
}
