// A node of release 0.8.0 cannot be asked to check a Date, so a newer client must not ask it.
import { expect, test } from 'vitest';
import { connect } from '../../dist/index.js';
import { directoryForTest } from '../support/temporary-directory.ts';
import { buildRelease, PREVIOUS_RELEASE } from './earlier-releases.ts';

const AT = new Date('2027-03-01T09:00:00Z');
const INSERT = 'insert into booking (starts) values (?)';

test('a node of release 0.8.0 takes a Date in every kind of request', async () => {
  const { library: older } = await buildRelease(PREVIOUS_RELEASE, directoryForTest('older'));
  await using node = await older.startNode({ temporary: true });
  await using db = connect({ servers: [node.address], database: 'app' });
  await db.execute('create table booking (starts text)');
  await db.execute(INSERT, [AT]);
  await db.execute(INSERT, [AT], { key: 'once' });
  await db.batch([[INSERT, [AT]]]);
  for (const mode of ['write', 'concurrent'] as const) {
    await db.transaction(
      async (tx) => {
        await tx.execute(INSERT, [AT]);
        await tx.execute(INSERT, [AT]);
      },
      { mode },
    );
  }
  expect(await db.query('select * from booking where starts = ?', [AT])).toHaveLength(7);
});
