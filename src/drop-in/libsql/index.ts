/* What `quorate/register` puts in place of the package `libsql`, through which `@libsql/client` opens its files. */
import { libsqlPathOf, withLocalDatabases } from '../bridge/index.ts';
import { LibsqlDatabase } from './libsql-database.ts';
import { SqliteError } from './libsql-errors.ts';

export { Authorization } from './libsql-database.ts';
export { SqliteError };

Object.defineProperty(LibsqlDatabase, 'name', { value: 'Database' });
export const Database: typeof LibsqlDatabase = withLocalDatabases(LibsqlDatabase, {
  name: 'libsql',
  classes: { SqliteError },
  pathOf: libsqlPathOf,
});
Database.prototype.constructor = Database;
