import { expect, vi } from 'vitest';
import { createClient } from '../../src/adapters/libsql/index.ts';
import { type Database, QuorateError } from '../../src/index.ts';

const INSERT = 'insert into settled (name) values (?)';

/** Checks that an adapter's writes take effect once under any leader, also if an answer is lost. */
export async function expectSettledWrites(database: Database): Promise<void> {
  const client = createClient({ database });
  await client.executeMultiple('drop table if exists settled');
  await client.execute('create table settled (id integer primary key, name)');
  const insert = (name: string) => ({ sql: INSERT, args: [name] });
  await Promise.all(['a', 'b', 'c'].map((name) => client.execute(insert(name))));
  const [, counted] = await client.batch(
    [insert('d'), 'select count(*) as n from settled'],
    'write',
  );
  expect(counted.rows[0].n).toBe(4);

  const send = database.batch.bind(database);
  vi.spyOn(database, 'batch').mockImplementationOnce(async (statements) => {
    await send(statements);
    throw new QuorateError('OUTCOME_UNKNOWN', 'no answer', { outcome: 'unknown' });
  });
  expect(await client.execute(insert('e'))).toMatchObject({ rowsAffected: 1, lastInsertRowid: 5n });
  expect(await database.query('select count(*) as n from settled')).toEqual([{ n: 5 }]);

  // Later writes do not overtake one whose result is large. C dqlite 1.11 has no RETURNING.
  const large = 'x'.repeat(100_000);
  const [[, { rows }]] = await Promise.all([
    client.batch([insert(large), 'select id, name from settled order by id desc limit 1'], 'write'),
    client.execute(insert('f')),
  ]);
  expect([rows[0].id, rows[0].name]).toEqual([6, large]);
}
