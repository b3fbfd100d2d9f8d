import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { deploymentsForFile } from '../../test/support/migrations/deployments.ts';
import { checkWithoutCluster, connect } from '../app/index.ts';

const { newTarget, folder } = deploymentsForFile();
const PAGE = new URL('../../docs/migrations/backfill.md', import.meta.url);
const FIRST = { '1_user.sql': 'create table user (id integer primary key, email text)' };

/** Returns the files of the page's first example, in their order. */
function exampleFiles(): Record<string, string> {
  const [section] = readFileSync(PAGE, 'utf8').replaceAll('\r\n', '\n').split('\n### ');
  const blocks = [...section.matchAll(/```sql\n(.*?)```/gs)];
  return Object.fromEntries(blocks.map(([, sql], i) => [`${i + 2}_login.sql`, sql]));
}

test("the manual's first backfill also covers what the old release writes afterwards", async () => {
  const { options, deploy, list } = newTarget();
  const old = connect({ ...options, schema: { migrations: await folder(FIRST) } });
  try {
    await old.schema?.ready();
    await old.execute("insert into user (email) values ('Ann@x'), ('Bob@x')");
    const migrations = await folder({ ...FIRST, ...exampleFiles() });
    expect(await deploy(migrations)).toBe('applied');
    await old.execute("insert into user (email) values ('Cy@x')");
    await old.execute("update user set email = 'Rob@x' where id = 2");
    expect(await list('select login from user order by id')).toBe('ann@x,rob@x,cy@x');
    expect(checkWithoutCluster([migrations])).toEqual([]);
  } finally {
    await old.close();
  }
});
