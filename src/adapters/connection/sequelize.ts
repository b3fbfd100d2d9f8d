import { QuorateError } from '../../common/base/index.ts';

type Control = (
  transaction: { readonly connection: object; _afterCommitHooks: unknown[] },
  options: unknown,
) => Promise<unknown>;

interface Model {
  readonly autoIncrementAttribute: string | null;
  readonly rawAttributes: object;
}

interface Query {
  readonly model?: Model;
  readonly options: { readonly type: string };
  getInsertIdField(): string;
  _handleQueryResponse(statement: object, ...rest: unknown[]): unknown;
}

/** What is used of Sequelize 6. */
interface Sequelize {
  readonly dialect: { Query: new (...args: unknown[]) => Query };
  getQueryInterface(): { startTransaction: Control; commitTransaction: Control };
}

/** The connections on which a watched Sequelize has begun a transaction. */
const watched = new WeakSet<object>();

/** Makes a Sequelize 6 fit for concurrent transactions. Leaves any other ORM alone. */
export function adaptSequelize(orm: object): void {
  if (!isSequelize6(orm)) return;
  dropHooksOfFailedCommits(orm);
  leaveHiddenRowidsUnread(orm);
}

function isSequelize6(orm: Partial<Sequelize>): orm is Sequelize {
  return orm.getQueryInterface?.().commitTransaction !== undefined;
}

/** Throws for a connection to which Sequelize 6 has given the `uuid` of a transaction, unless its hooks are safe. */
export function requireWatchedSequelize(connection: object): void {
  if (!('uuid' in connection) || watched.has(connection)) return;
  throw new QuorateError(
    'INVALID_ARGUMENT',
    'Sequelize would run its afterCommit hooks even after a conflict has rolled a concurrent transaction back: call watchTransactions(sequelize) from quorate/sqlite3 first',
    { outcome: 'rolled-back' },
  );
}

/** Sequelize 6 runs the hooks of `afterCommit` even if the commit has failed, as it does after each conflict. */
function dropHooksOfFailedCommits(sequelize: Sequelize): void {
  const queries = sequelize.getQueryInterface();
  const start = queries.startTransaction.bind(queries);
  const commit = queries.commitTransaction.bind(queries);
  queries.startTransaction = (transaction, options) => {
    watched.add(transaction.connection);
    return start(transaction, options);
  };
  queries.commitTransaction = (transaction, options) =>
    commit(transaction, options).catch((error: unknown) => {
      transaction._afterCommitHooks = [];
      throw error;
    });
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
