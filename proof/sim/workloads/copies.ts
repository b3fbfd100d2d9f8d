import { type CallOptions, type Database, databaseHandleOf } from '../../../src/client/index.ts';
import { QuorateError, randomBelow } from '../../../src/common/base/index.ts';
import { Violation } from '../invariants/violation.ts';
import { expectQuorateError } from './expected-errors.ts';
import { type Actor, CALL_MS, type Workload } from './workload.ts';

/** Each row takes a page. Most seeds have log entries of a few pages, so a copy takes several (M18). */
const ROWS_MAX = 12;
/** The stamp of a database that does not exist. */
const MISSING = 0;
/** Errors of a copy that faults and aborts may cause, besides those of any write. */
const OF_COPIES: ReadonlySet<string> = new Set(['ABORTED', 'NOT_SUPPORTED']);
const ON_ANY_NODE: CallOptions = { readFrom: 'any', timeoutMs: CALL_MS };

const FILL = `
  WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?2)
  INSERT INTO content SELECT ?1, ?2, randomblob(3000) FROM n`;
const LOOK = `
  SELECT min(stamp) AS stamp, min(stamp) = max(stamp) AND count(*) = max(total) AS isWhole,
    (SELECT user_version FROM pragma_user_version) AS version FROM content`;

/** A database of one client, and the stamps of the contents that it may have now. */
interface Tracked {
  readonly name: string;
  stamps: Set<number>;
}

/**
 * Each client fills two databases of its own and copies one onto the other, while it may also write to the target or
 * abort the copy. A database must always have one whole content, and one that the told outcomes allow.
 */
export class Copies implements Workload {
  readonly name = 'copies';
  readonly tables = '';
  readonly #all: Tracked[] = [];
  readonly #pairs = new Map<number, readonly Tracked[]>();
  #lastStamp = MISSING;
  acknowledged = 0;

  async step(actor: Actor): Promise<void> {
    const { random } = actor;
    const pair = this.#pairs.get(actor.number) ?? [this.#track(), this.#track()];
    this.#pairs.set(actor.number, pair);
    const [source, target] = random.float() < 0.5 ? pair : [pair[1], pair[0]];
    const choice = source.stamps.has(MISSING) ? 0 : random.float();
    const writes: Promise<Written>[] = [];
    if (choice < 0.5) writes.push(this.#fill(actor, choice < 0.3 ? source : target));
    if (choice >= 0.3) writes.push(this.#copy(actor, source, target));
    const written = await Promise.all(writes);
    const changed = choice < 0.3 ? source : target;
    const committed = written.filter(({ outcome }) => outcome === 'committed');
    this.acknowledged += committed.length;
    if (committed.length > 0) changed.stamps = new Set();
    for (const { outcome, stamps } of written) {
      if (outcome !== 'rolled-back') for (const stamp of stamps) changed.stamps.add(stamp);
    }
    // A write with an unknown outcome may take effect at any later time, so these databases are only read from now on.
    if (written.some(({ outcome }) => outcome === 'unknown')) this.#pairs.delete(actor.number);
    else await this.#verify(actor.database, changed, ON_ANY_NODE).catch(expectQuorateError);
  }

  #track(): Tracked {
    const tracked = { name: `copy-${this.#all.length}.db`, stamps: new Set([MISSING]) };
    this.#all.push(tracked);
    return tracked;
  }

  async #fill({ database, random }: Actor, { name }: Tracked): Promise<Written> {
    const stamp = ++this.#lastStamp;
    const rows = 1 + randomBelow(random, ROWS_MAX);
    const statements = [
      'DROP TABLE IF EXISTS content',
      // Its root page differs from one content to the next, so a connection with a stale schema reads wrong rows.
      stamp % 2 === 0 ? 'CREATE TABLE IF NOT EXISTS other (a)' : 'DROP TABLE IF EXISTS other',
      'CREATE TABLE content (stamp, total, filler)',
      { sql: FILL, args: [stamp, rows] },
      `PRAGMA user_version = ${stamp}`,
    ];
    const outcome = await outcomeOf(database, name, (own) =>
      own.batch(statements, 'write', { timeoutMs: CALL_MS }),
    );
    return { outcome, stamps: [stamp] };
  }

  async #copy(actor: Actor, source: Tracked, target: Tracked): Promise<Written> {
    const abort = new AbortController();
    if (actor.random.float() < 0.2) void actor.pause().then(() => abort.abort());
    const outcome = await outcomeOf(actor.database, source.name, (own) =>
      own.copyTo(target.name, { replace: true, signal: abort.signal }),
    );
    return { outcome, stamps: [...source.stamps] };
  }

  /** Reads a database, and narrows its possible contents to the one that was seen. */
  async #verify(database: Database, tracked: Tracked, options?: CallOptions): Promise<void> {
    const own = databaseHandleOf(database).observer(tracked.name);
    const row = await own
      .first(LOOK, [], options)
      .catch(unlessMissing)
      .finally(() => own.close());
    const stamp = Number(row?.stamp ?? MISSING);
    if (row !== undefined && (row.isWhole !== 1 || row.version !== stamp)) {
      throw new Violation('TX', `${tracked.name} has a part of a content: ${JSON.stringify(row)}`);
    }
    if (!tracked.stamps.has(stamp)) {
      const allowed = [...tracked.stamps].join(', ');
      throw new Violation('ACK', `${tracked.name} has the content ${stamp}, not one of ${allowed}`);
    }
    tracked.stamps = new Set([stamp]);
  }

  async check(database: Database): Promise<void> {
    for (const tracked of this.#all) await this.#verify(database, tracked);
  }
}

/** What became of a write, and the contents that it may have given to its database. */
interface Written {
  readonly outcome: 'committed' | 'rolled-back' | 'unknown';
  readonly stamps: readonly number[];
}

async function outcomeOf(
  database: Database,
  name: string,
  write: (own: Database) => Promise<unknown>,
): Promise<Written['outcome']> {
  const own = databaseHandleOf(database).observer(name);
  try {
    await write(own);
    return 'committed';
  } catch (error) {
    const isOfCopies = error instanceof QuorateError && OF_COPIES.has(error.code);
    return (isOfCopies ? error : expectQuorateError(error)).outcome ?? 'unknown';
  } finally {
    await own.close();
  }
}

function unlessMissing(error: unknown): undefined {
  if (!(error instanceof QuorateError)) throw error;
  if (error.code !== 'DATABASE_NOT_FOUND' && !error.message.includes('no such table')) throw error;
}
