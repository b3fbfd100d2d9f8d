/*
 * Runs a statement of a queue in the application's transaction. An ORM does not show which transaction of Quorate is behind its
 * own, but each can run SQL there. So the ORM is given a placeholder, and its adapter runs the queue's statement instead.
 * Anywhere else, as outside a transaction or in PostgreSQL, the placeholder fails without any effect (ADDED).
 */
import {
  type Args,
  type CallOptions,
  type DatabaseHandle,
  type ResultSet,
  TransactionHandle,
} from '../client/index.ts';
import { QuorateError, sharedValue } from '../common/base/index.ts';

type QueueStatement = (transaction: object) => Promise<ResultSet>;

/** Kysely adds a name for the column. */
const PLACEHOLDER = /^select (quorate_queue_\d+)\(\)/;
const NOT_OURS =
  "tx must be an open transaction on the queue's own database, from Quorate or from an ORM that was given that database";

/** The statements whose placeholders are on their way through an ORM, by the name of the placeholder's function. */
const pending = sharedValue('queue-statements', () => ({
  count: 0,
  statements: new Map<string, QueueStatement>(),
}));

/** For adapters: returns what to run in a transaction instead of `sql`, if that is a placeholder. */
export function queueStatementFor(sql: string): QueueStatement | undefined {
  if (pending.statements.size === 0) return undefined;
  return pending.statements.get(PLACEHOLDER.exec(sql)?.[1] ?? '');
}

/** Runs a statement in `tx`. Throws INVALID_ARGUMENT unless that is a transaction on `database`. */
export async function executeIn(
  tx: object,
  database: DatabaseHandle,
  statement: { readonly sql: string; readonly args: Args },
  options?: CallOptions,
): Promise<ResultSet> {
  const execute: QueueStatement = (transaction) =>
    transaction instanceof TransactionHandle && transaction.isOn(database)
      ? transaction.execute(statement, undefined, options)
      : Promise.reject(new QuorateError('INVALID_ARGUMENT', NOT_OURS));
  if (tx instanceof TransactionHandle) return await execute(tx);
  const name = `quorate_queue_${++pending.count}`;
  let result: Promise<ResultSet> | undefined;
  pending.statements.set(name, (transaction) => {
    result = execute(transaction);
    return result;
  });
  let cause: unknown;
  try {
    await sendPlaceholder(Object(tx), name);
  } catch (error) {
    cause = error;
  } finally {
    pending.statements.delete(name);
  }
  // The statement's own error is the same through each ORM.
  return await (result ??
    Promise.reject(new QuorateError('INVALID_ARGUMENT', NOT_OURS, { cause })));
}

type RunSql = (sql: string, options?: object) => unknown;

/** What the transactions of the ORMs have for running SQL. */
interface OrmTransaction {
  /** Prisma. */
  readonly $executeRawUnsafe?: RunSql;
  /** Kysely. */
  selectNoFrom?(column: (builder: KyselyBuilder) => unknown): { execute(): unknown };
  readonly sequelize?: { readonly query: RunSql };
  /** Knex. */
  readonly raw?: RunSql;
  /** Drizzle. */
  readonly run?: RunSql;
  /** TypeORM. */
  readonly query?: RunSql;
}

interface KyselyBuilder {
  fn(name: string, args: readonly []): { as(column: string): unknown };
}

function sendPlaceholder(tx: OrmTransaction, name: string): unknown {
  const sql = `select ${name}()`;
  if (tx.selectNoFrom) return tx.selectNoFrom(({ fn }) => fn(name, []).as('job')).execute();
  if (tx.sequelize) return tx.sequelize.query(sql, { transaction: tx });
  return (tx.$executeRawUnsafe ?? tx.raw ?? tx.run ?? tx.query)?.call(tx, sql);
}
