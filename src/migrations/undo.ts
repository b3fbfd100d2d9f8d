import { type AnyDatabase, schemaAccess } from '../client/index.ts';
import { QuorateError } from '../common/base/index.ts';
import { SILENT_MS } from '../common/migration-rules/index.ts';
import type { Migrations } from './define.ts';
import { type ClusterDatabase, schemaStatus } from './inspect/status.ts';
import { differences } from './inspect/verify-history.ts';
import { undoStatementsOf } from './lint/undo-statements.ts';
import { historyOf } from './recorded.ts';
import { SchemaClient } from './schema-client.ts';
import type { Step } from './steps.ts';

/** How to undo a migration. */
export interface UndoOptions {
  /** Statements that undo the migration. By default they are derived from its text. */
  readonly sql?: string | undefined;
  /** Allows dropping what the migration created even if that deletes rows. */
  readonly loseRows?: boolean;
}

/**
 * Query for the SQL with which a migration was applied. It is NULL for migration functions, backfills, very long SQL,
 * and migrations applied by older Quorate releases.
 */
const TEXT = `select json_extract(x, '$.sql') as text from __quorate_schema_history where seq = ?1`;

/**
 * Whether the newest applied migration is unchanged and later ones are pending. `redo` then skips the undo, because
 * the migration that the developer wants to redo is a later one, which failed and was never applied. Throws
 * UNDO_REFUSED if an earlier migration differs, because undoing the newest one would not help.
 */
export async function hasNothingToUndo(
  database: AnyDatabase,
  migrations: Migrations,
): Promise<boolean> {
  const history = await historyOf(database, migrations.namespace);
  const recorded = migrations.asRecorded(history);
  const [earlier] = differences(recorded, history.slice(0, -1));
  if (earlier !== undefined) {
    const why = `only the newest migration can be applied again, but ${earlier.text}`;
    throw new QuorateError('UNDO_REFUSED', why);
  }
  const { program } = recorded;
  const applied = new Set(history.map(({ name }) => name));
  if (program.manifest.entries.every(({ name }) => applied.has(name))) return false;
  const newest = history.at(-1);
  return newest === undefined || program.entry(newest.name)?.checksum === newest.checksum;
}

/**
 * Undoes the newest migration of a database, during development, and returns its name. Objects that the migration
 * created are dropped; rows that it changed stay. The server refuses an undo that would not restore the earlier schema.
 * Throws QuorateError UNDO_REFUSED, and the errors of `Database.query`.
 */
export async function undoNewest(
  database: AnyDatabase,
  migrations: Migrations,
  { sql, loseRows = false }: UndoOptions,
): Promise<string> {
  const { namespace } = migrations;
  const newest = (await historyOf(database, namespace)).at(-1);
  if (newest === undefined) {
    const why = `there is nothing to undo: no migration of namespace '${namespace}' is applied in the database ${database.name}`;
    throw new QuorateError('UNDO_REFUSED', why);
  }
  const { name, seq } = newest;
  const applied = await database.first<{ text: string | null }>(TEXT, [seq]);
  const statements = sql ?? statementsFor(name, applied?.text, migrations.step(name));
  const client = new SchemaClient(schemaAccess(database));
  await client.ask({ op: 'undo', namespace, name, sql: statements || undefined, loseRows });
  return name;
}

/**
 * Deletes a development database with all its rows, so that its migrations can run from the start. Throws UNDO_REFUSED
 * in the cases in which the leader refuses an undo: if the cluster has other members, or an application is running.
 */
export async function resetDatabase(database: ClusterDatabase): Promise<void> {
  const { length } = await database.cluster.members();
  if (length > 1) {
    const why = `the cluster has ${length} members, but a database can only be reset on a single node`;
    throw new QuorateError('UNDO_REFUSED', why);
  }
  const statuses = await schemaStatus(database);
  const running = statuses
    .flatMap(({ participants }) => participants)
    .find(({ state, silentMs = SILENT_MS }) => state === 'active' && silentMs < SILENT_MS);
  if (running !== undefined) {
    const why = `${running.kind} ${running.address ?? running.id} is still running and would apply its migrations again: stop that application first`;
    throw new QuorateError('UNDO_REFUSED', why);
  }
  // A database without migrations may be the wrong one, and its schema could not be built again.
  if (statuses.length > 0) await database.deleteDatabase({ keepTokens: true });
}

function statementsFor(
  name: string,
  applied: string | null | undefined,
  step: Step | undefined,
): string {
  if (step?.step === 'batch') throw changedRows(name);
  const text = applied ?? (step?.step === 'sql' ? step.sql : undefined);
  if (text === undefined) {
    const why = `the SQL with which ${name} was applied is not recorded: pass the statements that undo it with --sql`;
    throw new QuorateError('UNDO_REFUSED', why);
  }
  const { undoing, lost } = undoStatementsOf(text);
  const [first] = lost;
  if (first === undefined && undoing.length === 0) throw changedRows(name);
  if (first === undefined) return undoing.join(';\n');
  const why = `the statement "${first.slice(0, 80)}" of ${name} cannot be undone automatically: pass the statements that undo the migration with --sql`;
  throw new QuorateError('UNDO_REFUSED', why);
}

/** Returns the error for a migration that changed only rows: nothing would be undone, and it would then run twice. */
function changedRows(name: string): QuorateError {
  return new QuorateError(
    'UNDO_REFUSED',
    `${name} only changed rows, which cannot be undone automatically, so applying it again would change them twice: ` +
      "pass the statements that undo it with --sql, or --sql '' if it is safe to run twice",
  );
}
