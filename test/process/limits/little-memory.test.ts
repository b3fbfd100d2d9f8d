import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { startNode } from '../../../dist/index.js';
import { freePort } from '../../support/processes/processes.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

const root = directoryForFile('memory');

const MEMORY_BYTES = 2 ** 25;
const ROWS = 12_000;
const LOOK = 'select count(*) as rows, sum(length(x)) as bytes from t';
const ALL = { rows: ROWS, bytes: 3000 * ROWS };

test.each([
  ['plain', undefined],
  ['encrypted', 'a1'.repeat(32)],
])(
  'each thread reads a transaction that memory has no room for, from a %s file',
  async (name, encryptionKey) => {
    const node = await startNode({
      dir: join(root, name),
      address: `127.0.0.1:${await freePort()}`,
      memoryBytes: MEMORY_BYTES,
      encryptionKey,
    });
    try {
      await node.ready();
      const db = node.database('app', { timeoutMs: 300_000 });
      await db.execute('create table t (id integer primary key, x blob)');
      await db.execute(
        `with recursive c(n) as (select 1 union all select n + 1 from c where n < ${ROWS})
       insert into t(x) select randomblob(3000) from c`,
      );
      // A local read may miss an acknowledged write for a moment.
      while (db.local?.get('select 1 from t') === undefined) await delay(1);
      // At once, before a checkpoint has moved all pages into the page file.
      expect(db.local?.get(LOOK)).toEqual(ALL);
      expect(await db.query(LOOK)).toEqual([ALL]);
      await db.execute('vacuum');
      expect(await db.query('pragma integrity_check')).toEqual([{ integrity_check: 'ok' }]);
      expect(await db.query(LOOK)).toEqual([ALL]);
      const { pageBytes } = (await node.measurements()).memory;
      expect(pageBytes).toBeLessThan(1.2 * MEMORY_BYTES);
    } finally {
      await node.close();
    }
  },
);
