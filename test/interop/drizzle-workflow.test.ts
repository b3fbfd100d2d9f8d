import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { blocks } from '../../scripts/check/package/documented-samples.js';
import { DropInProject } from '../support/processes/drop-in-project.ts';
import { installPackages } from '../support/processes/packages.ts';
import { Program } from '../support/processes/program.ts';
import { interoperabilityRequired } from './peers.ts';

/* A new project follows the manual's page about Drizzle, with its files and commands as they are printed. */

const PAGE = 'docs/integrations/drizzle.md';
const MIGRATIONS = `${PAGE}#migrations-and-drizzle-kit`;
const [INSTALL_AUTH, GENERATE_AUTH] = blocks(`${PAGE}#better-auth`, 'sh');
/** A fence by hand, as the manual of release 0.8.0 has it. */
const LOCKED = `
  import { sql } from 'drizzle-orm';
  import { database, db } from './db.js';
  import { note } from './schema.js';
  async function addReport({ fence }) {
    const check = sql(Object.assign(fence.sql.split('?'), { raw: [] }), ...fence.args);
    await db.transaction(async (tx) => {
      await tx.run(check);
      await tx.insert(note).values({ text: 'report' });
    });
  }
  await database.lock('report', {}, addReport);`;
const FILES = {
  'package.json': '{"type":"module"}',
  'db.ts': blocks(PAGE, 'ts')[0],
  'schema.ts': blocks(PAGE, 'ts')[1],
  'drizzle.config.ts': blocks(MIGRATIONS, 'ts')[0],
  'auth.ts': blocks(`${PAGE}#better-auth`, 'js')[0],
};

const project = new DropInProject();
const { root } = project;
const write = (path: string, text: string) => writeFileSync(join(root, path), text);

for (const [path, text] of Object.entries(FILES)) write(path, text);
const packages = (blocks(PAGE, 'sh')[0] + INSTALL_AUTH).match(/\S+@\d\S+/g) ?? [];
const installed = await installPackages(root, ['--ignore-scripts', ...packages, 'tsx@4.23.18']);

async function run(commands: string): Promise<string> {
  const options = { cwd: root, env: { NODE_ENV: undefined } };
  const program = new Program(['bash', '-ec', commands], options);
  expect((await program.finish(140_000)).code, program.output).toBe(0);
  return program.stdout;
}

function runApplication(code: string): Promise<string> {
  write('app.ts', `${code}\nawait database.close();`);
  return run('NODE_ENV=development npx tsx app.ts');
}

afterAll(async () => {
  await Program.killAll();
  rmSync(root, { recursive: true, force: true });
});

describe.skipIf(installed.code !== 0 && !interoperabilityRequired)('the page about Drizzle', () => {
  beforeAll(async () => {
    expect(installed).toMatchObject({ code: 0 });
    project.link();
    await run(GENERATE_AUTH);
    await run(blocks(MIGRATIONS, 'sh')[0]);
    const [custom] = readdirSync(join(root, 'drizzle')).filter((name) => name.includes('trigger'));
    write(join('drizzle', custom), blocks(MIGRATIONS, 'sql')[0]);
  });

  test("a user signs in with Better Auth's own tables, and the trigger works", async () => {
    const printed = await runApplication(`
      import { auth } from './auth.js';
      import { database, db } from './db.js';
      import { note } from './schema.js';
      const body = { name: 'Ada', email: 'ada@example.com', password: 'a long password' };
      await auth.api.signUpEmail({ body });
      console.log((await auth.api.signInEmail({ body })).user.name);
      await db.insert(note).values({ text: ' ' }).catch((error) => console.log(error.cause.message));`);
    expect(printed).toMatch(/^Ada\n.*the note is blank/m);
  });

  test('the fence lets the holder of a lock write, and nobody after it', async () => {
    const printed = await runApplication(`${LOCKED}
      const released = await database.lock('report', {}, async (lock) => lock);
      await addReport(released).catch((error) => console.log(error.cause.message));
      console.log(await database.query('SELECT text FROM note'));`);
    expect(printed).toMatch(/LOCK_LOST.*\n\[ \{ text: 'report' \} \]\n$/);
  });
});
