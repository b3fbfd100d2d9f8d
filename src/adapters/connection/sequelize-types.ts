// What is used of Sequelize 6.

export interface Sequelize {
  readonly dialect: { Query: new (...args: unknown[]) => Query };
  readonly connectionManager: Record<
    'destroyConnection' | 'releaseConnection',
    (connection: object) => unknown
  >;
  getQueryInterface(): Record<
    'startTransaction' | 'commitTransaction' | 'rollbackTransaction',
    Control
  >;
  transaction(...args: unknown[]): unknown;
}

type Control = (transaction: Transaction, options: unknown) => Promise<unknown>;

export interface Transaction {
  readonly connection: object;
  /** Set for a savepoint. */
  readonly parent?: Transaction | null;
  finished?: 'commit' | 'rollback';
  _afterCommitHooks: unknown[];
  /** Removes the transaction from the async context, if the application uses CLS. */
  _clearCls(): void;
}

export interface Model {
  readonly autoIncrementAttribute: string | null;
  readonly rawAttributes: object;
}

export interface Instance {
  readonly dataValues: Record<string, unknown>;
  isNewRecord: boolean;
}

export interface Query {
  readonly model?: Model;
  readonly instance?: Instance;
  readonly options: {
    readonly type: string;
    readonly transaction?: Transaction | null;
    readonly completesTransaction?: boolean;
  };
  run(...args: unknown[]): Promise<unknown>;
  getInsertIdField(): string;
  _handleQueryResponse(statement: object, ...rest: unknown[]): unknown;
}
