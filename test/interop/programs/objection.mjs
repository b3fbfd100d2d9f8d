// The errors of Objection. Argument: the address of a node.
import { rejects } from 'node:assert';
import process from 'node:process';
import createKnex from 'knex';
import { Model } from 'objection';
import { connect } from 'quorate';
import { quorateClient } from 'quorate/knex';

const database = connect({ servers: [process.argv[2]], database: 'objection' });
await database.executeMultiple(`
  create table user (id integer primary key, email text not null unique check (email <> ''), boss references user);
  insert into user values (1, 'taken', null)`);
const db = createKnex({ client: quorateClient({ database }) });
Model.knex(db);

class User extends Model {
  static tableName = 'user';
}

for (const [user, expected] of [
  [{ email: 'taken' }, { name: 'UniqueViolationError', table: 'user', columns: ['email'] }],
  [
    { id: 1, email: 'new' },
    { name: 'UniqueViolationError', columns: ['id'] },
  ],
  [{ email: null }, { name: 'NotNullViolationError', column: 'email' }],
  [{ email: '' }, { name: 'CheckViolationError' }],
  [{ email: 'new', boss: 9 }, { name: 'ForeignKeyViolationError' }],
]) {
  await rejects(async () => await User.query().insert(user), expected);
  await rejects(
    User.transaction((trx) => User.query(trx).insert(user)),
    expected,
  );
}
await db.destroy();
await database.close();
