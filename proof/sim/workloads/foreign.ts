import type { Database } from '../../../src/client/index.ts';
import { checkSet, type Outcome, type SetAdd, type SetRead } from '../checkers/index.ts';
import { Violation } from '../invariants/violation.ts';
import { refuse } from './expected-errors.ts';
import type { PlainClient } from './plain-client.ts';
import { drawsConcurrent } from './ways-in.ts';
import { type Actor, CALL_MS, span, type Workload } from './workload.ts';

/** All values in one text. */
const READ = "SELECT coalesce(group_concat(v), '') FROM foreigner";
/** A short read, which the consensus thread answers, unlike the other one. */
const COUNT = 'SELECT count(*) FROM foreigner';

const INSERT = 'INSERT INTO foreigner VALUES (?)';
/** Fails after it has inserted its first row, which SQLite must then undo alone. */
const FAILING =
  'INSERT INTO foreigner VALUES (0), (abs(-9223372036854775807 - (random() IS NOT NULL)))';

/**
 * Foreign clients that speak only plain dqlite, each with one node until that fails. They use a set that grows and is
 * read as a whole. A transaction inserts its value several times, so that a partial one would be noticed.
 */
export class Foreign implements Workload {
  readonly name = 'foreign';
  readonly tables = 'CREATE TABLE IF NOT EXISTS foreigner (v INTEGER);';
  readonly #history: (SetAdd | SetRead)[] = [];
  readonly #sessions = new Map<number, PlainClient>();
  /** Number of rows that each value has if its transaction commits. */
  readonly #rows = new Map<number, number>();
  /** Continues a transaction that has begun and waits for another one. */
  #meet: (() => void) | undefined;
  #lastValue = 0;
  #reads = 0;
  acknowledged = 0;

  async step(actor: Actor): Promise<void> {
    const session = this.#sessions.get(actor.number) ?? (await actor.plainSession?.());
    if (session === undefined) return;
    this.#sessions.set(actor.number, session);
    const works =
      actor.random.float() < 0.7
        ? await this.#add(actor, session)
        : await this.#read(actor, session);
    if (works) return;
    session.close();
    this.#sessions.delete(actor.number);
  }

  /** Returns whether the session is still usable. */
  async #add(actor: Actor, session: PlainClient): Promise<boolean> {
    const invokedAt = actor.now();
    const value = ++this.#lastValue;
    this.#rows.set(value, 1);
    if (value % 3 === 0) {
      const outcome = await session.executePrepared(INSERT, BigInt(value), CALL_MS);
      this.#added(actor, invokedAt, value, outcome);
      return outcome === 'ok';
    }
    if (!(await begin(actor, session))) return false;
    const isWhole = await this.#inside(actor, session, value);
    const commits = isWhole && actor.random.float() < 0.7;
    const end = await session.execute(commits ? 'COMMIT' : 'ROLLBACK', CALL_MS);
    const wrote = this.#rows.get(value) !== 0;
    this.#added(actor, invokedAt, value, commits && wrote ? end : 'failed');
    return end === 'ok';
  }

  #added(actor: Actor, invokedAt: number, value: number, outcome: Outcome): void {
    if (outcome === 'ok') this.acknowledged++;
    this.#history.push({ ...span(actor, invokedAt, outcome), kind: 'add', value });
  }

  /**
   * Runs statements of a transaction in any order. They must see one version and the transaction's own changes. Writes
   * of others may make its write fail. Returns false if the effect of a statement is unknown.
   */
  async #inside(actor: Actor, session: PlainClient, value: number): Promise<boolean> {
    const { random } = actor;
    let written = 0;
    let others: number | undefined;
    this.#rows.set(value, 0);
    if (random.float() < 0.5) await this.#together(actor);
    for (let left = Math.floor(random.float() * 6); left >= 0; left--) {
      const kind = random.float();
      if (kind < 0.4) {
        const isShort = kind < 0.25;
        const shown = await session.value(isShort ? COUNT : READ, CALL_MS);
        if (shown === undefined) return false;
        const rows = isShort ? Number(shown) : valuesOf(shown).length;
        if (!isShort) this.#whole(valuesOf(shown));
        const seen = rows - written;
        others ??= seen;
        if (seen === others) continue;
        throw new Violation('TX', `a transaction has seen ${others} rows of others, then ${seen}`);
      }
      const outcome =
        kind > 0.9
          ? await session.execute(FAILING, CALL_MS)
          : await session.executePrepared(INSERT, BigInt(value), CALL_MS);
      if (outcome === 'unknown') return false;
      if (outcome === 'ok') this.#rows.set(value, ++written);
    }
    return true;
  }

  /** Waits a moment for another transaction that has begun: then their next statements arrive together. */
  async #together(actor: Actor): Promise<void> {
    const other = this.#meet;
    this.#meet = undefined;
    if (other !== undefined) return other();
    const met = new Promise<void>((resolve) => {
      this.#meet = resolve;
    });
    await Promise.race([met, actor.pause()]);
  }

  /** Reads alone, or in a transaction, which must see the same until its end. */
  async #read(actor: Actor, session: PlainClient): Promise<boolean> {
    const invokedAt = actor.now();
    const inTransaction = ++this.#reads % 2 === 0;
    if (inTransaction && !(await begin(actor, session))) return false;
    const count = inTransaction ? await session.value(COUNT, CALL_MS) : undefined;
    if (inTransaction && count === undefined) return false;
    // Others write meanwhile.
    if (inTransaction) await actor.pause();
    const shown = await session.value(READ, CALL_MS);
    if (typeof shown !== 'string') return false;
    const values = valuesOf(shown);
    if (inTransaction) {
      if (Number(count) !== values.length) {
        throw new Violation(
          'TX',
          `a transaction has counted ${count}, then it has seen ${values.length}`,
        );
      }
      if ((await session.execute('COMMIT', CALL_MS)) !== 'ok') return false;
    }
    this.#history.push({
      ...span(actor, invokedAt, 'ok'),
      kind: 'read',
      values: this.#whole(values),
    });
    return true;
  }

  /** Returns the set that was read. Each value must occur as often as its transaction inserted it, or not at all. */
  #whole(rows: readonly number[]): number[] {
    const found = new Map<number, number>();
    for (const value of rows) found.set(value, (found.get(value) ?? 0) + 1);
    for (const [value, count] of found) {
      const expected = this.#rows.get(value);
      if (count === expected) continue;
      throw new Violation('TX', `foreign: ${value} has ${count} rows instead of ${expected}`);
    }
    return [...found.keys()];
  }

  async check(database: Database, now: () => number): Promise<void> {
    for (const session of this.#sessions.values()) session.close();
    this.#sessions.clear();
    const invokedAt = now();
    const rows = await database.query<{ v: number }>('SELECT v FROM foreigner');
    const values = this.#whole(rows.map(({ v }) => v));
    const last = {
      client: -1,
      invokedAt,
      completedAt: now(),
      outcome: 'ok',
      kind: 'read',
    } as const;
    refuse(this.name, checkSet([...this.#history, { ...last, values }]));
  }
}

async function begin(actor: Actor, session: PlainClient): Promise<boolean> {
  const sql = drawsConcurrent(actor) ? 'BEGIN CONCURRENT' : 'BEGIN';
  return (await session.execute(sql, CALL_MS)) === 'ok';
}

function valuesOf(shown: unknown): number[] {
  return shown === '' ? [] : String(shown).split(',').map(Number);
}
