import { Attempt } from '../../client/index.ts';
import { QuorateError } from '../../common/base/index.ts';
import { requireMethods } from './required-methods.ts';
import { isWatched, watchFailures } from './sequelize-failures.ts';
import { watchInstances } from './sequelize-instances.ts';
import { returnStoredKeys } from './sequelize-keys.ts';
import type { Library, Model, Sequelize } from './sequelize-types.ts';

/** Makes a Sequelize 6 fit for retries and concurrent transactions. Leaves any other ORM alone. */
export function adaptSequelize(orm: object): void {
  if (!isSequelize6(orm)) return;
  requireMethods("Sequelize's dialect", orm.dialect, ['Query']);
  requireMethods("Sequelize's QueryInterface", orm.getQueryInterface(), [
    'startTransaction',
    'rollbackTransaction',
    'bulkInsert',
  ]);
  requireMethods("Sequelize's ConnectionManager", orm.connectionManager, ['releaseConnection']);
  const library = orm.constructor as typeof orm.constructor & Library;
  requireMethods("Sequelize's Model", library.Model?.prototype, ['_initValues']);
  requireMethods("Sequelize's Utils", library.Utils, ['cloneDeep', 'mapValueFieldNames']);
  watchInstances(orm, library);
  returnStoredKeys(orm, library);
  watchFailures(orm);
  leaveHiddenRowidsUnread(orm);
}

function isSequelize6(orm: Partial<Sequelize>): orm is Sequelize {
  return orm.getQueryInterface?.().commitTransaction !== undefined;
}

/** Throws for a connection of a transaction of Sequelize 6, unless its hooks are safe. */
export function requireWatchedSequelize(connection: object): void {
  if (isOfUnwatchedTransaction(connection))
    throw unwatched(
      'run its afterCommit hooks even after a conflict has rolled a concurrent transaction back',
    );
}

/** Keeps `retryTransaction` from repeating a transaction of a Sequelize 6 whose instances would not be restored. */
export function refuseRetryOfUnwatchedSequelize(connection: object): void {
  if (!isOfUnwatchedTransaction(connection)) return;
  Attempt.current()?.beforeRetry(() => {
    throw unwatched('skip the updates that it considers saved, if the transaction ran again');
  });
}

/** Sequelize 6 gives a connection the `uuid` of its transaction. */
function isOfUnwatchedTransaction(connection: object): boolean {
  return 'uuid' in connection && !isWatched(connection);
}

function unwatched(fault: string): QuorateError {
  return new QuorateError(
    'INVALID_ARGUMENT',
    `Sequelize would ${fault}: create it with sequelizeOptions from quorate/sequelize, or pass it to watchTransactions from quorate/sqlite3`,
    { outcome: 'rolled-back' },
  );
}

/** Sequelize reads `lastID` after every INSERT, even if it then drops the value. For a hidden row id, that is a getter. */
function leaveHiddenRowidsUnread({ dialect }: Sequelize): void {
  dialect.Query = class Query extends dialect.Query {
    override _handleQueryResponse(statement: object, ...rest: unknown[]): unknown {
      const isUsed = this.model ? hasGeneratedId(this.model) : this.options.type !== 'RAW';
      if (!isUsed && Object.getOwnPropertyDescriptor(statement, 'lastID')?.get !== undefined)
        this.getInsertIdField = () => 'unusedID';
      return super._handleQueryResponse(statement, ...rest);
    }
  };
}

/** The model of a join table still names the attribute `id`, although Sequelize has removed it. */
function hasGeneratedId({ autoIncrementAttribute, rawAttributes }: Model): boolean {
  return autoIncrementAttribute !== null && autoIncrementAttribute in rawAttributes;
}
