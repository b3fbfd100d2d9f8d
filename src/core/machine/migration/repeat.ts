import { QuorateError } from '../../../common/base/index.ts';
import {
  DRIFTED,
  type Presence,
  Program,
  type SchemaRequest,
  schemaScript,
  sqlChecksum,
  waitsOf,
  waitText,
} from '../../../common/migration-rules/index.ts';
import type { SchemaSql } from './sql.ts';
import { SchemaStore, schemaFingerprint } from './store.ts';
import { SchemaTransaction, type Turn } from './transaction.ts';

const REPEATABLE = 'repeatable';
/** Error codes which mean that the SQL does not fit the schema. */
const NO_FIT = new Set(['MIGRATION_FAILED', 'DANGLING_OBJECT']);
const OPTIONS = { mayLoseRows: [], before: [], after: [], stallMs: 0 };

/**
 * Runs repeatable SQL (triggers, views and the like) if that SQL or the schema has changed: a rebuilt table may have
 * lost its triggers. The history does not record this, so older code keeps running. After schema drift, only changed
 * SQL is refused. Throws MIGRATION_HELD, DRIFT_DETECTED, and the errors of `SchemaTransaction`.
 */
export function repeat(
  sql: SchemaSql,
  { namespace, sql: text, by, again }: SchemaRequest<'repeat'>,
  presence: Presence,
  clock: Turn['clock'],
): { readonly outcome: 'applied' | 'already' } {
  const store = new SchemaStore(sql, namespace);
  const entry = { name: REPEATABLE, kind: 'expand', checksum: sqlChecksum(text) } as const;
  const made = (): string => `${entry.checksum} ${schemaFingerprint(sql)}`;
  const last = store.control(REPEATABLE);
  const isSameText = last?.startsWith(entry.checksum) === true;
  if (last === made() || (again && last !== undefined && !isSameText)) {
    return { outcome: 'already' };
  }
  const situation = store.situation();
  const { isDrifted } = situation.tables;
  const wait = waitsOf(situation, entry, presence).find(({ obstacle }) => {
    return obstacle !== 'drift' || !isSameText;
  });
  if (wait !== undefined) {
    const code = wait.obstacle === 'drift' ? 'DRIFT_DETECTED' : 'MIGRATION_HELD';
    throw new QuorateError(code, waitText(wait));
  }
  const program = new Program({ namespace, entries: [] });
  const request = {
    namespace,
    name: REPEATABLE,
    manifest: '',
    run: '',
    by,
    release: '',
    ...OPTIONS,
  };
  const turn = { store, program, entry, request, clock, startedMs: clock.wallMs() };
  const transaction = new SchemaTransaction(turn, schemaScript(text));
  try {
    // SQL that has run before may rely on earlier releases, which read unknown double-quoted names as strings.
    transaction.run(isSameText ? 'names-and-texts' : 'names');
    transaction.check();
  } catch (error) {
    // The same SQL has succeeded before, so a failure now is caused by schema changes made outside of migrations.
    const isOfDrift = isDrifted && error instanceof QuorateError && NO_FIT.has(error.code);
    if (!isOfDrift) throw error;
    throw new QuorateError('DRIFT_DETECTED', `${DRIFTED} (${error.message})`);
  }
  store.putControl(REPEATABLE, made());
  // Changes outside of migrations must be accepted by an operator.
  if (!isDrifted) store.acceptSchema();
  SchemaStore.touch(sql);
  return { outcome: 'applied' };
}
