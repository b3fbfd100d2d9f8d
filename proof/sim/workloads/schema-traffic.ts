import type { BatchStatement, Database, Row } from '../../../src/client/index.ts';
import { QuorateError, type Random, randomBelow } from '../../../src/common/base/index.ts';
import type { ManifestEntry } from '../../../src/common/migration-rules/index.ts';
import { contractsIn, floorIn, misfit, type Outcome, type ViewState } from '../checkers/index.ts';
import { Violation } from '../invariants/violation.ts';
import { expectLocalError, outcomeOf } from './expected-errors.ts';
import { isClosed, isFenced } from './schema-copy.ts';
import { HISTORY_SEEN, orphanOf, PRODUCTS, type Release, STATE_SEEN } from './schema-releases.ts';
import { drawMode } from './ways-in.ts';
import { CALL_MS } from './workload.ts';

const TRAIL = 'insert into trail (release, number) values (?, ?)';

/** A program that uses the database, with the behaviour of its code. */
export interface TrafficSource {
  readonly database: Database;
  readonly random: Random;
  readonly isConcurrent?: boolean | undefined;
  /** Name of the release. */
  readonly release: string;
  readonly writes: readonly string[];
  readonly reads: readonly string[];
  /** undefined = its sessions declare nothing. */
  readonly entries: readonly ManifestEntry[] | undefined;
  /** undefined = it uses none of the application's tables. */
  readonly players: Release['players'] | undefined;
  readonly raisePrice: Release['raisePrice'] | undefined;
  pause(): Promise<void>;
}

/** Runs a transaction that records its author in the database. */
export async function write(source: TrafficSource, number: number): Promise<Outcome> {
  const { database, random, release, writes, players, raisePrice } = source;
  const orphan = random.float() < 0.1 && players !== undefined;
  const own = orphan ? orphanOf(players) : writes[randomBelow(random, writes.length)];
  const statements: BatchStatement[] = [[TRAIL, [release, number]], own];
  const product = 1 + (number % PRODUCTS);
  if (raisePrice !== undefined) statements.push([raisePrice, [product]]);
  let committing = true;
  try {
    if (random.float() < (source.isConcurrent ? 0.2 : 0.6)) {
      await database.batch(statements, 'write', { timeoutMs: CALL_MS });
    } else {
      committing = false;
      const transaction = await database.transaction(drawMode(source, 'write'), {
        timeoutMs: CALL_MS,
      });
      try {
        await transaction.execute(TRAIL, [release, number]);
        if (random.float() < 0.3) await source.pause();
        await transaction.execute(own);
        if (raisePrice !== undefined) await transaction.execute(raisePrice, [product]);
        committing = true;
        await transaction.commit();
      } finally {
        transaction.close();
      }
    }
  } catch (error) {
    const code = error instanceof QuorateError ? error.code : '';
    if (orphan && code === 'SQLITE_CONSTRAINT') return 'failed';
    if (isFenced(error)) return 'failed';
    if (isClosed(error)) return 'unknown';
    return outcomeOf(error, committing);
  }
  if (orphan) throw new Violation('MI7', `${release} inserted a reference that points nowhere`);
  return 'ok';
}

/** Reads together with the state of the migrations in the same version. */
export async function read(source: TrafficSource): Promise<boolean> {
  const { database, random, reads, entries, release, players } = source;
  const own = reads[randomBelow(random, reads.length)];
  const local = random.float() < 0.3;
  try {
    const shape = players === undefined ? 'select 1' : `select * from ${players.table} limit 1`;
    const statements = [STATE_SEEN, HISTORY_SEEN, shape, own];
    const [state, history, { columns }] = await database.batch(statements, 'read', {
      timeoutMs: CALL_MS,
      consistency: local ? 'local' : 'linearizable',
      readFrom: random.float() < 0.5 ? 'any' : 'leader',
    });
    if (players !== undefined && columns.join() !== `id,${players.column}`) {
      throw new Violation(
        'MI13',
        `${release} sees the columns ${columns.join()} in ${players.table}`,
      );
    }
    if (entries === undefined) return true;
    const applied = new Map(
      history.rows.map((row) => [
        Number(row.version),
        { name: String(row.name), checksum: String(row.checksum) },
      ]),
    );
    const why = misfit(entries, seen(state.rows[0]), applied);
    if (why === undefined) return true;
    throw new Violation('MI1', `${release} has read although ${why}`);
  } catch (error) {
    if (error instanceof Violation) throw error;
    if (!isFenced(error) && !isClosed(error)) expectLocalError(error);
    return false;
  }
}

function seen(row: Row | undefined): ViewState | undefined {
  if (row === undefined) return undefined;
  return {
    version: Number(row.version),
    floor: floorIn(Number(row.floor), String(row.x)),
    chain: String(row.chain),
    fingerprint: String(row.fingerprint),
    generation: Number(row.gen),
    phase: String(row.phase),
    contracts: contractsIn(String(row.x)),
  };
}
