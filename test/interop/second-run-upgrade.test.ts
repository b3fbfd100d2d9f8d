import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, it, onTestFinished } from 'vitest';
import * as current from '../../src/index.ts';
import { NAMES, RUN_TWICE, TABLES } from '../support/migrations/second-run.ts';
import { freePort, NodeProcess } from '../support/processes/processes.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { buildRelease, RELEASE_0_4 } from './earlier-releases.ts';

type Library = typeof current;

const root = directoryForFile('second-run');
const release = join(root, 'release');
await buildRelease(RELEASE_0_4, release);
const earlier: Library = await import(pathToFileURL(join(release, 'dist/app/quorate.js')).href);
const { archive, putBack } = RUN_TWICE;

it('a function that relies on the actions of a DROP runs beside version 0.4.0', async () => {
  const port = await freePort();
  const start = async (program?: string): Promise<NodeProcess> => {
    const node = NodeProcess.inPlace(port, join(root, 'node'), [], program);
    onTestFinished(async () => {
      await node.stop('SIGKILL');
    });
    await node.start();
    return node;
  };
  const deploy = async (
    library: Library,
    database: string,
    sql: string,
    beforeSecondRun?: () => Promise<void>,
  ): Promise<unknown> => {
    let runs = 0;
    const change = library.codeMigration('2_change', {
      revision: 1,
      mayLoseRows: ['role', 'member'],
      stallMs: 120_000,
      async run(tx) {
        if (++runs === 2) await beforeSecondRun?.();
        for (const statement of sql.split(';')) await tx.execute(statement);
      },
    });
    const entries = [library.sqlMigration('1_tables', TABLES), change];
    const schema = { migrations: library.defineMigrations({ entries }) };
    const db = library.connect({
      servers: [`127.0.0.1:${port}`],
      database,
      schema,
      log: () => undefined,
    });
    try {
      await db.schema?.ready();
      return (await db.first(NAMES))?.names;
    } finally {
      await db.close();
    }
  };

  const node = await start();
  expect(await deploy(earlier, 'archive', archive.sql)).toBe(archive.names);
  expect(await deploy(earlier, 'put-back', putBack.sql)).toBe(putBack.names);

  const downgrade = async (): Promise<void> => {
    await node.stop('SIGKILL');
    await start(join(release, 'bin/quorate.js'));
  };
  expect(await deploy(current, 'downgrade', putBack.sql, downgrade)).toBe(putBack.names);
  // The earlier leader refuses the request 'abandon', which must not hide the function's own error.
  await expect(deploy(current, 'mistake', 'select * from missing')).rejects.toThrow(
    'no such table',
  );
});
