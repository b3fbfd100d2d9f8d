/*
 * What the instances of an application know of each other's migrations. A record is a row of the marker's table, and
 * expires like a marker. `changes` has its author, and `number` its place in the order of all records.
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

/** The number is the version of the format. */
const PREFIX = 'migration 1 ';
const LATEST = `select coalesce(max(number), 0) as latest from ${MARKER_TABLE} where id glob '${PREFIX}*'`;
/** The time keeps the numbers growing after all records have expired. */
const ADD = `replace into ${MARKER_TABLE}
  select '${PREFIX}' || value, max(${NOW_MS}, (${LATEST}) + 1), ?2, null, ${NOW_MS} from json_each(?1)`;
const FIND = `select wanted.key, ${NOW_MS} - at_ms as ageMs from json_each(?1) as wanted
  cross join ${MARKER_TABLE} as record on record.id = '${PREFIX}' || wanted.key
  where number > wanted.value and changes <> ?2`;

export interface MigrationRecord {
  readonly key: string;
  readonly ageMs: number;
}

export function keyOf(sql: string, args: Args | undefined): string {
  return createHash('sha256')
    .update(sql)
    .update(inspect(Object.values(args ?? [])))
    .digest('base64');
}

/** Returns the number of the latest record. A query that follows sees at least what that record stands for. */
export async function latestRecord(database: Transactional): Promise<number> {
  try {
    return Number((await new AdapterDatabase(database).execute(LATEST, [], {})).rows[0].latest);
  } catch (error) {
    if (isMissingInternalTable(error)) return 0;
    throw error;
  }
}

/** Returns the records that others than `author` have written for the keys, each after the number that is given for it. */
export function foreignRecords(
  transaction: Transaction<object>,
  since: ReadonlyMap<string, number>,
  author: string,
): Promise<readonly MigrationRecord[]> {
  return transaction.query<MigrationRecord>(FIND, [
    JSON.stringify(Object.fromEntries(since)),
    author,
  ]);
}

export async function addRecords(
  transaction: Transaction<object>,
  keys: readonly string[],
  author: string,
): Promise<void> {
  if (keys.length > 0) await transaction.execute(ADD, [JSON.stringify(keys), author]);
}
