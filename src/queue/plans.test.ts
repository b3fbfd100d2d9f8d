import { expect, test } from 'vitest';
import { exerciseQueue } from '../../test/support/queue/exercise.ts';
import { startNode } from '../app/index.ts';
import { databaseHandleOf } from '../client/index.ts';
import { handBackStatements, recoverStatements } from './claims.ts';

const INDEXES = ['ready', 'delayed', 'running', 'failed', 'key'];
/** As after an ANALYZE of a nearly empty table, and of a million jobs that are all alike. */
const STATISTICS = ['1 1 1 1 1', '1000000 1000000 1000000 1000000 1000000'];

test('no statement scans the waiting jobs, whatever the statistics say (STEADY)', async () => {
  await using node = await startNode({ temporary: true });
  const db = databaseHandleOf(node.database('app'));
  const sent = new Map<string, unknown>();
  for (const each of [...handBackStatements('', 0, [], []), ...recoverStatements('')])
    sent.set(...(each as [string, unknown]));
  const { runOf } = db;
  db.runOf = (request, ...rest) => {
    for (const { sql, parameters } of request.statements) sent.set(sql, parameters.values);
    return runOf.call(db, request, ...rest);
  };
  await exerciseQueue(db);
  db.runOf = runOf;
  // Counting the jobs of all queues must read them all.
  const statements = [...sent].filter(
    ([sql]) => /_queue\b/.test(sql) && !/^create|group by/.test(sql),
  );
  expect(statements.length).toBeGreaterThan(15);
  await using connection = await db.connection();
  await connection.execute('analyze');
  for (const stat of STATISTICS) {
    await connection.execute('delete from sqlite_stat1');
    for (const index of INDEXES) {
      const row = ['__quorate_key_queue', `__quorate_key_queue_${index}`, stat];
      await connection.execute('insert into sqlite_stat1 values (?, ?, ?)', row);
    }
    await connection.execute("insert into sqlite_stat1 values ('__quorate_key_queue', null, ?)", [
      stat,
    ]);
    await connection.execute('analyze sqlite_schema');
    for (const [sql, args] of statements) {
      const plan = await connection.query(`explain query plan ${sql}`, args as []);
      const steps = plan.map(({ detail }) => String(detail)).join('\n');
      // Only the running jobs may be read whole, or sorted.
      if (!/_running/.test(steps)) expect(steps, sql).not.toContain('TEMP B-TREE');
      expect(steps, sql).not.toMatch(/SCAN __quorate_key_queue\b(?!.*_running)/);
    }
  }
});
