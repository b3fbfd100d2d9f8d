import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { connect } from '../../src/index.ts';
import { lead } from '../support/processes/members.ts';
import { freePort, NodeProcess } from '../support/processes/processes.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { buildRelease, RELEASE_2 } from './earlier-releases.ts';

const root = directoryForFile('earlier-vectors');
const nodes: NodeProcess[] = [];

afterAll(async () => {
  await Promise.all(nodes.map((node) => node.stop('SIGKILL')));
});

test('vector indexes of an earlier release keep working during and after an upgrade', async () => {
  await buildRelease(RELEASE_2, join(root, 'release'));
  const ports = [await freePort(), await freePort(), await freePort()];
  const servers = ports.map((port) => `127.0.0.1:${port}`);
  const start = async (i: number, program?: string): Promise<void> => {
    const joins = i === 0 ? [] : ['--join', servers[0]];
    nodes[i] = NodeProcess.inPlace(ports[i], join(root, `n${i}`), joins, program);
    await nodes[i].start();
  };
  await start(0, join(root, 'release/bin/quorate.js'));
  const db = connect({ servers, database: 'app' });
  const nearest = async (index: string): Promise<unknown[]> =>
    (await db.query(`select id from vector_top_k('${index}', '[1,0]', 9)`)).map((row) => row[0]);
  const commented = "create index if not exists l2 on t(libsql_vector_idx(a, 'metric=L2') /* x */)";
  try {
    // The earlier release accepts the second row, whose vectors are swapped.
    await db.executeMultiple(`create table t(id integer primary key, a F32_BLOB(2), b F32_BLOB(1));
      create index near on t(libsql_vector_idx(a)); create index other on t(libsql_vector_idx(b));
      insert into t values (1, '[1,0]', '[1]'), (2, '[1]', '[1,0]')`);
    await start(1);
    await start(2);

    await lead(db, servers[1]);
    await expect(nearest('near')).rejects.toThrow('update or delete the rows where');
    await db.execute('delete from t where a is not null and length(vector32(a)) <> 8');
    await expect(db.execute("insert into t values (2, '[1]', null)")).rejects.toThrow('1 != 2');
    await db.execute("insert into t values (2, '[1,1]', null)");
    await expect(db.execute(commented)).rejects.toThrow(`${servers[0]} runs an older version`);
    await db.execute("create index plain on t(libsql_vector_idx(a, 'metric=l2'))");

    await lead(db, servers[0]);
    await db.execute("insert into t values (3, '[0,1]', null)");
    await db.executeMultiple('drop index other; alter table t drop column b');
    expect(await nearest('plain')).toEqual([1, 2, 3]);

    await lead(db, servers[1]);
    await db.execute("insert into t values (4, '[-1,0]')");
    await nodes[0].stop();
    await start(0);
    await expect.poll(() => db.execute(commented).then(() => 'created', String)).toBe('created');
    expect(await nearest('l2')).toEqual([1, 2, 3, 4]);
    expect(await db.query('pragma integrity_check')).toEqual([{ integrity_check: 'ok' }]);
  } finally {
    await db.close();
  }
});
