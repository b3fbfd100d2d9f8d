import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { connect } from '../../../dist/index.js';
import { IS_FULL_RUN } from '../../support/full-run.ts';
import { freePort } from '../../support/processes/processes.ts';
import { freeVariables, Project } from './recipes/project.ts';

/* The real drizzle-kit with the configuration of docs/integrations/drizzle.md. Only the port is replaced. */

/** Lets the linked drizzle-orm find the project's @libsql/client. */
const LINKS = { NODE_OPTIONS: '--preserve-symlinks' };

test.runIf(IS_FULL_RUN)('generate, pull, Studio and push do what the page says', async () => {
  const project = await Project.with('drizzle', 'drizzle-migrations-and-drizzle-kit');
  await project.buildService();
  const variables = await freeVariables();
  const edit = (path: string, from: string, to: string): void =>
    project.write(path, project.read(path).replace(from, to));
  const kit = async (command: string): Promise<void> => {
    // drizzle-kit also exits with 0 after an error.
    const finished = await project.run(['drizzle-kit', command], LINKS).finish();
    expect(finished).toMatchObject({ code: 0, stderr: '' });
  };
  const folder = join(project.directory, 'drizzle');
  edit('drizzle.config.ts', '127.0.0.1:8080', variables.QUORATE_HTTP);

  rmSync(folder, { recursive: true });
  await kit('generate');
  // For this change, the dialect 'turso' would generate ALTER COLUMN … TO.
  edit('schema.ts', 'text().notNull()', 'text()');
  await kit('generate');
  expect(readdirSync(folder).filter((name) => name.endsWith('.sql'))).toHaveLength(2);
  const service = project.serve('drizzle', variables);
  await service.says('takes requests');
  expect((await fetch(`http://127.0.0.1:${variables.PORT}/single/hello`)).status).toBe(200);

  await kit('pull');
  expect(project.read('drizzle/schema.ts')).toContain('sqliteTable("note"');
  expect(project.read('drizzle/schema.ts')).not.toContain('__quorate');

  const port = await freePort();
  const studio = project.run(
    ['drizzle-kit', 'studio', '--host=127.0.0.1', `--port=${port}`],
    LINKS,
  );
  await studio.says('up and running');
  const ask = async (sql: string): Promise<unknown> => {
    const body = JSON.stringify({ type: 'proxy', data: { sql, mode: 'object', method: 'all' } });
    const headers = { 'content-type': 'application/json' };
    return (await fetch(`http://127.0.0.1:${port}`, { method: 'POST', headers, body })).json();
  };
  await ask('insert into note (text) values (null)');
  expect(await ask('select text from note')).toEqual([{ text: 'hello' }, { text: null }]);

  edit('schema.ts', 'text: text()', 'text: text(), author: text()');
  await kit('push');
  await using database = connect({ servers: [variables.QUORATE_ADDRESS], database: 'app' });
  expect(await database.query('select author from note')).toHaveLength(2);
  await kit('generate');
  await service.stop();
  expect(await project.serve('drizzle', variables).finish()).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('DRIFT_DETECTED'),
  });
});
