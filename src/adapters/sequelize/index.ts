/**
 * Options for Sequelize.
 * @module quorate/sequelize
 */
import { Sequelize } from 'sequelize';
import { watchTransactions } from '../connection/watch-transactions.ts';
import { type Sqlite3Config, sqlite3 } from '../sqlite3/index.ts';

export type { Sqlite3Config } from '../sqlite3/index.ts';

export interface SequelizeOptions {
  readonly dialect: 'sqlite';
  readonly dialectModule: object;
  readonly storage: string;
}

const modules = new WeakSet<object>();

// Sequelize never shows itself to a driver. An instance with another driver stays as it is.
Sequelize.afterInit((orm) => {
  if (modules.has(orm.options.dialectModule)) watchTransactions(orm);
});

/**
 * Returns the options that let Sequelize use a Quorate database. Its transactions wait for the write lock, unless you give
 * them another `type`. `close()` leaves the database open.
 * @example const db = new Sequelize({ ...sequelizeOptions({ database }), logging: false });
 */
export function sequelizeOptions(config: Sqlite3Config): SequelizeOptions {
  const dialectModule = sqlite3(config);
  modules.add(dialectModule);
  // `SequelizeOptions` leaves `transactionType` out, because Sequelize declares it as an enum of its own.
  const options = {
    dialect: 'sqlite',
    dialectModule,
    storage: 'quorate',
    transactionType: 'IMMEDIATE',
  } as const;
  return options;
}
