/* What `quorate/register` puts in place of `libsql/promise`: the real one, for every database that is not replicated. */
import { libsqlPathOf, withLocalDatabases } from '../bridge/index.ts';
import { LibsqlDatabase } from './libsql-database.ts';
import { notSupported, SqliteError } from './libsql-errors.ts';

export { Authorization } from './libsql-database.ts';
export { SqliteError };

/** The methods that it inherits are only ever forwarded to the real driver. */
const RefusedDatabase = class extends LibsqlDatabase {};

export const Database: typeof LibsqlDatabase = withLocalDatabases(
  new Proxy(RefusedDatabase, {
    construct() {
      throw notSupported('promise');
    },
  }),
  { name: 'libsql/promise', classes: { SqliteError }, pathOf: libsqlPathOf },
);
