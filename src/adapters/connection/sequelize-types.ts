// What is used of Sequelize 6.

export interface Sequelize {
  readonly dialect: { Query: new (...args: unknown[]) => Query };
  readonly connectionManager: Record<
    'destroyConnection' | 'releaseConnection',
    (connection: object) => unknown
  >;
  getQueryInterface(): QueryInterface;
  transaction(...args: unknown[]): unknown;
}

/** The static members of the class `Sequelize`, which all its instances share. */
export interface Library {
  readonly Model: { readonly prototype: Record<string, InstanceMethod> };
  readonly Utils: {
    /** The base class of `literal(…)` and `fn(…)`. */
    readonly SequelizeMethod: new () => object;
    /** Copies plain objects and arrays, and keeps other objects. */
    cloneDeep(values: Values): Values;
    /** Makes the record of a statement from the `dataValues` of an instance. */
    mapValueFieldNames(dataValues: Values, ...rest: unknown[]): Values;
  };
}

export type Values = Record<string, unknown>;

type InstanceMethod = (this: Instance, ...args: unknown[]) => unknown;

interface QueryInterface {
  startTransaction: Control;
  commitTransaction: Control;
  rollbackTransaction: Control;
  bulkInsert(table: unknown, records: Values[], options?: object, ...rest: unknown[]): unknown;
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
  readonly rawAttributes: Readonly<Record<string, Attribute>>;
  readonly associations: Readonly<Record<string, Association>>;
}

export interface Association {
  /** The attributes of its two models to which a foreign key may refer. */
  readonly sourceKey?: string;
  readonly targetKey?: string;
}

export interface Attribute {
  readonly fieldName: string;
  /** The name of its column. */
  readonly field: string;
  readonly primaryKey?: boolean;
  readonly autoIncrement?: boolean;
  readonly defaultValue?: unknown;
  /** A data type, or its SQL. `_sanitize` converts a value as an instance does, such as 1 to true. */
  readonly type: { _sanitize?(value: unknown): unknown; toString(): string };
}

/** An entry of the option `include`. */
export interface Include {
  /** The name of its association. */
  readonly as: string;
  readonly parent: { readonly model: Model };
}

export interface Instance {
  readonly sequelize: object;
  readonly _options: { readonly include?: readonly Include[] };
  dataValues: Values;
  _previousDataValues: Values;
  _changed: Set<string>;
  isNewRecord: boolean;
}

export interface Query {
  readonly connection: object;
  readonly model?: Model;
  readonly instance?: Instance;
  /** Those of `Include` are set if the query inserts the rows of one. */
  readonly options: Partial<Include> & {
    readonly type: string;
    readonly transaction?: Transaction | null;
    readonly completesTransaction?: boolean;
    readonly ignoreDuplicates?: boolean;
    readonly updateOnDuplicate?: readonly string[];
    /** The instances of a `bulkCreate`, which Quorate adds. */
    readonly quorateInstances?: readonly Instance[];
  };
  run(sql: string, parameters?: unknown): Promise<unknown>;
  /** Converts a stored value as a SELECT does for a column of this type. */
  applyParsers(type: string, value: unknown): unknown;
  getDatabaseMethod(): string;
  getInsertIdField(): string;
  _handleQueryResponse(statement: object, ...rest: unknown[]): unknown;
}
