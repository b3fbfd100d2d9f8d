import { deepEqual, equal } from 'node:assert/strict';
import { isAbortedTransactionError, Kysely, sql } from 'kysely';
import { connect } from 'quorate';
import { QuorateDialect } from 'quorate/kysely';

/* Kysely is told which errors have ended its transaction. */

const database = connect({ servers: [process.argv[2]], database: 'kysely' });
await database.executeMultiple('create table t (a integer primary key); insert into t values (1)');
const db = new Kysely({ dialect: new QuorateDialect({ database }) });
for (const [insert, isEnded] of [
  ['insert', false],
  ['insert or rollback', true],
]) {
  const failure = (promise) => promise.then(() => undefined, isAbortedTransactionError);
  const transaction = db.transaction().execute(async (tx) => {
    await sql`insert into t values (2)`.execute(tx);
    equal(await failure(sql`${sql.raw(insert)} into t values (1)`.execute(tx)), isEnded);
    equal(await failure(sql`select 1`.execute(tx)), isEnded || undefined);
  });
  equal(await failure(transaction), isEnded || undefined);
  deepEqual(
    await database.query('select a from t where a > 1', [], { rows: 'plain' }),
    isEnded ? [] : [{ a: 2 }],
  );
  await database.execute('delete from t where a > 1');
}
await db.destroy();
await database.close();
