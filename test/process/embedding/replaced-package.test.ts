import { renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { afterAll, expect, test } from 'vitest';
import { connect } from '../../../dist/index.js';
import { Program } from '../../support/processes/program.ts';
import { install } from './package-copy.ts';

afterAll(() => Program.killAll());

/** Lets the SQL thread load its code a second late, as on a busy machine. */
function delaySqlThread(installed: string): void {
  const file = join(installed, 'dist/app/sql-thread.js');
  renameSync(file, join(installed, 'dist/app/late.js'));
  writeFileSync(file, "setTimeout(() => import('./late.js'), 1000);");
}

test.each([
  ['an idle', () => undefined],
  ['a busy', delaySqlThread],
])(
  'a node on %s host still answers long queries if an update removes its package right after the start',
  async (_computer, prepare) => {
    const { installed, dir, address } = await install();
    prepare(installed);
    const start = ['start', '--dir', dir, '--address', address];
    const node = new Program([process.execPath, join(installed, 'bin/quorate.js'), ...start]);
    await node.says('serves on');
    rmSync(installed, { recursive: true });
    const db = connect({ servers: [address], database: 'app' });
    await db.execute('CREATE TABLE t (a)');
    const count =
      'WITH RECURSIVE n(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM n LIMIT 1000000) SELECT count(*) AS n FROM n';
    expect(await db.query(count)).toEqual([{ n: 1_000_000 }]);
    await db.close();
    await node.stop();
  },
);

test('a program can still read locally if an update removes the package right after startNode', async () => {
  const { installed, dir, address } = await install();
  const file = join(installed, 'program.js');
  writeFileSync(
    file,
    `import { rmSync } from 'node:fs';
    import { startNode } from 'quorate';
    const node = await startNode(${JSON.stringify({ dir, address })});
    rmSync(${JSON.stringify(installed)}, { recursive: true });
    const db = node.database('app');
    await db.execute('CREATE TABLE t AS SELECT 7 AS a');
    // A local read may miss an acknowledged write for a moment.
    for (;;) {
      try {
        console.log(JSON.stringify(db.local.all('SELECT a FROM t')));
        break;
      } catch (error) {
        if (error.code !== 'DATABASE_NOT_FOUND') throw error;
        await new Promise((resolve) => setTimeout(resolve, 10));
      }
    }
    await node.close();`,
  );
  const program = new Program([process.execPath, file], { cwd: tmpdir() });
  expect(await program.finish()).toMatchObject({ code: 0, stdout: '[{"a":7}]\n', stderr: '' });
});
