import { QuorateError } from '../../common/base/index.ts';
import { requireMethods } from './required-methods.ts';
import { isWatched, watchFailures } from './sequelize-failures.ts';
import type { Model, Sequelize } from './sequelize-types.ts';

/** Makes a Sequelize 6 fit for retries and concurrent transactions. Leaves any other ORM alone. */
export function adaptSequelize(orm: object): void {
  if (!isSequelize6(orm)) return;
  requireMethods("Sequelize's dialect", orm.dialect, ['Query']);
  requireMethods("Sequelize's QueryInterface", orm.getQueryInterface(), [
    'startTransaction',
    'rollbackTransaction',
  ]);
  requireMethods("Sequelize's ConnectionManager", orm.connectionManager, ['releaseConnection']);
  watchFailures(orm);
  leaveHiddenRowidsUnread(orm);
}

function isSequelize6(orm: Partial<Sequelize>): orm is Sequelize {
  return orm.getQueryInterface?.().commitTransaction !== undefined;
}

/** Throws for a connection to which Sequelize 6 has given the `uuid` of a transaction, unless its hooks are safe. */
export function requireWatchedSequelize(connection: object): void {
  if (!('uuid' in connection) || isWatched(connection)) return;
  throw new QuorateError(
    'INVALID_ARGUMENT',
    'Sequelize would run its afterCommit hooks even after a conflict has rolled a concurrent transaction back: call watchTransactions(sequelize) from quorate/sqlite3 first',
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
