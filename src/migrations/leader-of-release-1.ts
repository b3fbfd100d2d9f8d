import type { AnyDatabase, CallOptions } from '../client/index.ts';
import { ignore, QuorateError } from '../common/base/index.ts';
import { TABLES_EXIST } from '../common/migration-rules/index.ts';
import type { Migrations } from './define.ts';
import type { SchemaClient } from './schema-client.ts';

const BEGUN =
  'select 1 from __quorate_schema_job where ns = ?1 and name = ?2 and after_key is not null';
/** Query: whether a backfill has begun, and a program has registered a different text for it. */
const CORRECTED = `${BEGUN} and exists (select 1 from __quorate_schema_manifest m, json_each(m.body, '$.entries') e
  where m.ns = ?1 and json_extract(e.value, '$.name') = ?2 and json_extract(e.value, '$.checksum') <> ?3)`;

/**
 * Leaders of release 1 forget the progress of a backfill when it is repaired, so that earlier rows would be changed a
 * second time. Throws MIGRATION_BLOCKED in that case.
 */
export async function refuseToForgetProgress(
  database: AnyDatabase,
  client: SchemaClient,
  namespace: string,
  name: string,
  options?: CallOptions,
): Promise<void> {
  if (!(await isOfRelease1(client, options))) return;
  const exist = await database.first(TABLES_EXIST, [], options);
  if (!exist || !(await database.first(BEGUN, [namespace, name], options))) return;
  throw blocked(`forgets with a repair how far ${name} is, and would change rows a second time`);
}

/**
 * If a backfill's text is corrected midway, a leader of release 1 continues from the current position, so earlier rows
 * would keep the results of the old text. Throws MIGRATION_BLOCKED if that may happen.
 */
export async function refuseToGoOnInTheMiddle(
  database: AnyDatabase,
  client: SchemaClient,
  { namespace, program }: Migrations,
  name: string,
): Promise<void> {
  if (!(await isOfRelease1(client))) return;
  const { checksum = '' } = program.entry(name) ?? {};
  if ((await database.first(CORRECTED, [namespace, name, checksum])) === undefined) return;
  throw blocked(`would let ${name} go on in the middle, although its text was corrected`);
}

/** Detects a leader of release 1, which does not support the request `presence`. */
async function isOfRelease1(client: SchemaClient, options?: CallOptions): Promise<boolean> {
  return !(await client.presence(options).catch(ignore('SCHEMA_BAD_REQUEST')));
}

function blocked(why: string): QuorateError {
  const message = `the leader is of release 1, which ${why}: upgrade that node first, or let a newer one lead (quorate cluster transfer)`;
  return new QuorateError('MIGRATION_BLOCKED', message);
}
