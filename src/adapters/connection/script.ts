import { isOwnHandle, scriptFailure, type Transactional } from '../../client/index.ts';
import { QuorateError } from '../../common/base/index.ts';
import { classify, placeholdersOf, splitStatements } from '../../common/sql/index.ts';
import { AdapterConnection } from './adapter-connection.ts';
import { inOwnTimeZone } from './driver-parameters.ts';
import { isRepeatable, repeating, withDetails } from './failover.ts';
import { createsObject } from './session-state.ts';

/** An emulated connection, on which nothing else runs during the script. */
export interface ScriptConnection {
  readonly inTransaction: boolean;
  readonly isAborted: boolean;
  execute(sql: string, values: readonly unknown[]): Promise<unknown>;
}

/**
 * Runs a script for an adapter that has no connection of its own. If `settles` is true, its statements run one by one, so
 * that each commit is recorded, unless one of them needs the script to be sent whole.
 */
export async function executeScript(
  database: Transactional<object>,
  sql: string,
  settles = isOwnHandle(database),
  driverDefaults = false,
): Promise<void> {
  if (!settles || splitStatements(sql).some(needsWholeScript))
    return await database.executeMultiple(sql, driverDefaults ? inOwnTimeZone({}) : {});
  const connection = new AdapterConnection({
    database: database as Transactional,
    settleOutcomes: true,
    driverDefaults,
  });
  try {
    await runScript(database, sql, connection, true);
  } finally {
    await connection.release('the end of the script');
  }
}

/**
 * Runs the statements of a script one by one. A script shows no results, so a transaction that it has begun is repeated
 * if a failover rolls it back. An error has the `statementIndex`. If the connection `endsWithScript`, a transaction that
 * stays open is lost, which is an error.
 */
export async function runScript(
  database: Transactional<object>,
  sql: string,
  connection: ScriptConnection,
  endsWithScript = false,
): Promise<void> {
  const statements = splitStatements(sql);
  const wasInTransaction = connection.inTransaction;
  // The lost attempt has changed the counters, so a second one might read other values.
  const mayRepeat = statements.some(readsCounters) ? () => false : isRepeatable;
  /** The statements before `first` are committed, and `next` is the one that runs. */
  let first = 0;
  let next = 0;
  const runUntilCommitted = async (): Promise<void> => {
    if (next > first && connection.inTransaction) await connection.execute('ROLLBACK', []);
    next = first;
    do await connection.execute(statements[next], []);
    while (++next < statements.length && connection.inTransaction);
  };
  try {
    for (; first < statements.length; first = next) {
      // A single statement is repeated by the connection, and the application's own transaction never.
      const isOwn = !connection.inTransaction;
      const isLost = (error: unknown): boolean => isOwn && next > first && mayRepeat(error);
      await repeating(database, isLost, undefined, runUntilCommitted);
    }
    if (endsWithScript && connection.inTransaction) throw leftOpen();
  } catch (error) {
    if (!(error instanceof QuorateError)) throw error;
    const statementIndex = next < statements.length ? next : undefined;
    throw scriptFailure(withDetails(error, { statementIndex }), {
      ran: statements.slice(0, next),
      wasInTransaction,
      isInTransaction: connection.inTransaction && !connection.isAborted && !endsWithScript,
    });
  }
}

function readsCounters(sql: string): boolean {
  return classify(sql).readsCounters();
}

/** Only a script that is sent whole keeps all its counters and temporary objects. The client refuses one with parameters. */
function needsWholeScript(sql: string): boolean {
  return readsCounters(sql) || createsObject(sql) || placeholdersOf(sql).count > 0;
}

function leftOpen(): QuorateError {
  return new QuorateError(
    'TRANSACTION_OPEN',
    'the script left a transaction open, so that transaction was rolled back: end it with COMMIT in the same script',
  );
}
