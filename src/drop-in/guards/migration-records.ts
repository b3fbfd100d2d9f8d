/*
 * The records through which the instances of an application learn of each other's migrations. A record says that an
 * instance has written something, which its key names: a migration history, or a statement.
 *
 * Records are stored in the table of the idempotency markers, so that they expire like markers. That table's columns are
 * named for markers, and databases already hold such rows, so a record uses the columns as follows:
 *
 * | column    | in a record                                                         |
 * |-----------|---------------------------------------------------------------------|
 * | `id`      | `ID_PREFIX` and the key. A newer record of a key replaces the older |
 * | `number`  | its position in the order of all records                            |
 * | `changes` | its author, the instance that has written it                        |
 * | `at_ms`   | when it was written                                                 |
 */
import { createHash } from 'node:crypto';
import { inspect } from 'node:util';
import { AdapterDatabase, MARKER_TABLE } from '../../adapters/index.ts';
import {
  type Args,
  isMissingInternalTable,
  type Transaction,
  type Transactional,
} from '../../client/index.ts';
import { NOW_MS } from '../../common/sql/index.ts';

/** The 1 is the version of the format. */
const ID_PREFIX = 'migration 1 ';

/** All records, with the columns under their own names. */
const RECORDS = `select id, number as position, changes as author, at_ms
  from ${MARKER_TABLE} where id glob '${ID_PREFIX}*'`;

const LATEST_POSITION = `select coalesce(max(position), 0) as latest from (${RECORDS})`;

/** The clock is a lower bound, so that positions keep growing after all records have expired. */
const NEXT_POSITION = `max(${NOW_MS}, (${LATEST_POSITION}) + 1)`;

/** ?1 is a JSON array of keys, and ?2 the author. */
const ADD_RECORDS = `replace into ${MARKER_TABLE} (id, number, changes, at_ms)
  select '${ID_PREFIX}' || value, ${NEXT_POSITION}, ?2, ${NOW_MS} from json_each(?1)`;

/** ?1 is a JSON object that maps keys to positions, and ?2 the author whose records are left out. */
const FIND_FOREIGN_RECORDS = `select wanted.key, ${NOW_MS} - record.at_ms as ageMs
  from json_each(?1) as wanted
  cross join (${RECORDS}) as record on record.id = '${ID_PREFIX}' || wanted.key
  where record.position > wanted.value and record.author <> ?2`;

export interface MigrationRecord {
  readonly key: string;
  readonly ageMs: number;
}

/** Returns the key for a statement with its arguments. */
export function keyOf(sql: string, args: Args | undefined): string {
  return createHash('sha256')
    .update(sql)
    .update(inspect(Object.values(args ?? [])))
    .digest('base64');
}

/** Returns the position of the latest record; 0 = none. A later query sees every write that was recorded up to there. */
export async function latestRecord(database: Transactional): Promise<number> {
  try {
    const { rows } = await new AdapterDatabase(database).execute(LATEST_POSITION, [], {});
    return Number(rows[0].latest);
  } catch (error) {
    if (isMissingInternalTable(error)) return 0;
    throw error;
  }
}

/** Returns the records of other instances than `author`. `since` has the keys to look for, each with the last known position. */
export function foreignRecords(
  transaction: Transaction<object>,
  since: ReadonlyMap<string, number>,
  author: string,
): Promise<readonly MigrationRecord[]> {
  const positions = JSON.stringify(Object.fromEntries(since));
  return transaction.query<MigrationRecord>(FIND_FOREIGN_RECORDS, [positions, author]);
}

/** Adds a record for each key, which commits together with the writes of `transaction`. */
export async function addRecords(
  transaction: Transaction<object>,
  keys: readonly string[],
  author: string,
): Promise<void> {
  if (keys.length > 0) await transaction.execute(ADD_RECORDS, [JSON.stringify(keys), author]);
}
