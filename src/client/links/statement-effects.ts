import { QuorateError } from '../../common/base/index.ts';
import { CONNECTION_SETTINGS, classify, isOn, splitStatements } from '../../common/sql/index.ts';
import type { DatabaseRequest, RunRequest } from './link.ts';

/* Predicts from SQL text what a statement does. Unclear statements count as writes that change connection state. */

type RequestStatements = Pick<DatabaseRequest, 'kind' | 'mode' | 'statements'>;

/** Whether a request may change data. Returns true in case of doubt. */
export function mayWrite({ kind, mode, statements }: RequestStatements): boolean {
  if (kind === 'statement') return !classify(statements[0].sql).isRead;
  return kind !== 'dry-run' && mode !== 'read';
}

/** The pragmas that store a value of the application in the database. */
const STORING_PRAGMAS: ReadonlySet<string> = new Set(['user_version', 'application_id']);

/**
 * Whether a statement may change the application's data or schema. All others, such as VACUUM, ANALYZE and settings, may
 * run twice without harm.
 */
export function changesData(sql: string): boolean {
  const { kind, isDml, target, pragma } = classify(sql);
  if (kind === 'pragma') return pragma?.value !== undefined && STORING_PRAGMAS.has(pragma.name);
  return isDml || (target !== undefined && target.schema !== 'temp');
}

/** Throws SQLITE_READONLY unless a request surely changes nothing. For servers that do not enforce read-only mode. */
export function refuseWrites({ kind, statements: [{ sql }] }: RequestStatements): void {
  const { isRead, control } = classify(sql);
  if (kind === 'statement' && (isRead || control !== undefined)) return;
  throw new QuorateError('SQLITE_READONLY', 'a read-only transaction cannot write');
}

/** Whether a request is a single statement that only reads, so that abandoning it cannot leave changes behind. */
export function isRead({ kind, statements: [{ sql }] }: RequestStatements): boolean {
  return kind === 'statement' && classify(sql).isRead;
}

export type TransactionEnd = 'commit' | 'rollback';

/** Whether a request commits or rolls back its transaction; undefined = neither. Doing both counts as a commit. */
export function transactionEnd(request: RequestStatements): TransactionEnd | undefined {
  // A request of kind 'schema' inside a transaction ends a migration.
  if (request.kind === 'schema') return 'commit';
  let end: TransactionEnd | undefined;
  for (const sql of textsOf(request)) end = end === 'commit' ? end : (endOf(sql) ?? end);
  return end;
}

/** Whether a request may leave a transaction open that was not open before. */
export function mayBegin({ kind, statements }: RequestStatements): boolean {
  return kind === 'statement' ? begins(statements[0].sql) : kind === 'script';
}

function begins(sql: string): boolean {
  const { kind } = classify(sql);
  return kind === 'begin' || kind === 'savepoint';
}

function endOf(sql: string): TransactionEnd | undefined {
  const { kind } = classify(sql);
  return kind === 'commit' || kind === 'rollback' ? kind : undefined;
}

/** Whether running this request may make its transaction acquire the database's write lock. */
export function mayTakeWriteLock({
  write,
  statements,
}: Pick<RunRequest, 'write' | 'statements'>): boolean {
  if (!write) return false;
  return statements.some(({ sql }) => {
    const { kind, control } = classify(sql);
    if (kind === 'begin') return (control?.mode ?? 'deferred') !== 'deferred' || !control?.isAlone;
    return kind !== 'select' && kind !== 'savepoint';
  });
}

/** Whether a request may have to wait for the write lock, on a connection that does not hold it. True in case of doubt. */
export function mayWaitForLock(request: RequestStatements, inTransaction: boolean): boolean {
  if (request.kind !== 'statement') return true;
  const { isRead, kind, control } = classify(request.statements[0].sql);
  return !isRead && !(inTransaction && kind !== 'begin' && control?.isAlone === true);
}

/** The same in a transaction begun with BEGIN CONCURRENT, where it is the COMMIT that waits, and not the writes. */
export function mayWaitInDraft(request: RequestStatements): boolean {
  if (request.kind !== 'statement') return true;
  const { isDml, kind } = classify(request.statements[0].sql);
  return kind === 'commit' || (!isDml && mayWaitForLock(request, true));
}

/** Whether a request is nothing but BEGIN CONCURRENT. */
export function beginsConcurrent({ kind, statements }: RequestStatements): boolean {
  const { control } = classify(kind === 'batch' ? '' : statements[0].sql);
  return control?.mode === 'concurrent' && control.isAlone;
}

/** Returns the SQL of each statement, also for a script. */
export function textsOf({ kind, statements }: RequestStatements): string[] {
  const texts = statements.map(({ sql }) => sql);
  return kind === 'script' ? texts.flatMap((sql) => splitStatements(sql)) : texts;
}

/**
 * Whether a request cannot succeed without the database's write lock. Returns false in case of doubt. `temporary` has the
 * names of its connection's temporary objects, which are written without that lock.
 */
export function needsWriteLock(
  request: RequestStatements,
  temporary: readonly string[] = [],
): boolean {
  return textsOf(request).some((sql) => {
    const { target, control } = classify(sql);
    const isTemporary =
      target !== undefined && target.schema !== 'main' && temporary.includes(target.name);
    return (
      (changesData(sql) && !isTemporary) ||
      control?.mode === 'immediate' ||
      control?.mode === 'concurrent'
    );
  });
}

/** Returns the names of the temporary objects that a request creates. */
export function temporaryNames(request: RequestStatements): string[] {
  return textsOf(request).flatMap((sql) => {
    const { kind, target } = classify(sql);
    return kind === 'create' && target?.schema === 'temp' ? [target.name] : [];
  });
}

/** Whether a statement may leave state on its connection: a pragma, an attached database or a temporary object. */
export function leavesState(sql: string): boolean {
  const { kind, target } = classify(sql);
  if (kind === 'pragma' || kind === 'attach' || kind === 'detach') return true;
  return kind === 'create' && target?.schema === 'temp';
}

/**
 * Checks a statement for a pooled connection. Throws SESSION_STATE if it sets or reads connection state, which is not
 * kept between API calls. Throws TRANSACTION_OPEN for BEGIN, since other callers' writes would join the transaction.
 */
export function checkStateless(sql: string): void {
  if (begins(sql)) {
    throw new QuorateError(
      'TRANSACTION_OPEN',
      'the SQL was not run because it would leave a transaction open: use transaction(), or end the transaction in the same script',
      { outcome: 'rolled-back' },
    );
  }
  if (!concernsConnection(sql)) return;
  throw new QuorateError(
    'SESSION_STATE',
    'the statement reads or changes connection state, which is not kept between calls: run it in one script with the statements that depend on it, or on a dedicated connection (db.connection())',
    { outcome: 'rolled-back' },
  );
}

/** Whether a statement sets connection state, such as a pragma, or reads it, such as last_insert_rowid(). */
export function concernsConnection(sql: string): boolean {
  const statement = classify(sql);
  if (statement.pragma === undefined) return leavesState(sql) || statement.readsCounters();
  const { name, value } = statement.pragma;
  const usual = CONNECTION_SETTINGS.get(name);
  return usual !== undefined && value !== undefined && isOn(value) !== usual;
}
