import * as fs from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { STRING_KEY } from '../../bench/everyday/substring-recipe.ts';
import { blocks, samples } from '../../scripts/check/package/documented-samples.js';
import { IS_FULL_RUN } from '../support/full-run.ts';
import { DropInProject } from '../support/processes/drop-in-project.ts';
import {
  INSTALLING,
  installPackages,
  PRISMA_OFFLINE,
  PRISMA_SCHEMA_ENGINE,
} from '../support/processes/packages.ts';
import { freePort } from '../support/processes/processes.ts';
import { Program } from '../support/processes/program.ts';
import { startThreeNodes } from '../support/processes/three-nodes.ts';
import { interoperabilityRequired } from './peers.ts';

/* One project follows the manual's page about Prisma, with its files and commands as they are printed. */

const PAGE = 'docs/integrations/prisma.md';
const [MIGRATE] = blocks(`${PAGE}#migrations`, 'sh');
const [SEED] = blocks(`${PAGE}#seed-the-database`, 'sh');
const [STUDIO] = blocks(`${PAGE}#prisma-studio`, 'sh');
const [SCHEMA] = blocks(PAGE, 'prisma');
const FILES = {
  'db.ts': blocks(PAGE, 'ts')[0],
  'prisma/schema.prisma': SCHEMA,
  'prisma.config.ts': blocks(`${PAGE}#generate-the-client`, 'ts')[0],
  'app.ts': blocks(`${PAGE}#read-and-write`, 'ts')[0],
  'seed.ts': blocks(`${PAGE}#seed-the-database`, 'ts')[0],
};
const APP = 'NODE_ENV=development npx tsx app.ts';

const project = new DropInProject();
const { root } = project;
const engine = join(root, 'schema-engine.mjs');
const write = (path: string, text: string) => fs.writeFileSync(join(root, path), text);

write('package.json', JSON.stringify({ type: 'module', ...PRISMA_SCHEMA_ENGINE }));
const packages = samples().flatMap((each) => (each.name === 'prisma' ? each.packages : []));
const installed = await installPackages(root, ['--ignore-scripts', ...packages, 'tsx@4.23.18']);

function start(commands: string): Program {
  const env = {
    ...INSTALLING.env,
    ...PRISMA_OFFLINE,
    PRISMA_SCHEMA_ENGINE_BINARY: engine,
    NODE_ENV: undefined,
    BROWSER: 'none',
  };
  return new Program(['bash', '-ec', commands], { cwd: root, env });
}

async function run(commands: string): Promise<string> {
  const { code, stdout, stderr } = await start(commands).finish(140_000);
  expect(code, stdout + stderr).toBe(0);
  return stdout;
}

afterAll(async () => {
  await Program.killAll();
  fs.rmSync(root, { recursive: true, force: true });
});

describe.skipIf(installed.code !== 0 && !interoperabilityRequired)('the page about Prisma', () => {
  beforeAll(async () => {
    expect(installed).toMatchObject({ code: 0 });
    project.link();
    fs.copyFileSync(new URL('prisma-workflow/schema-engine.mjs', import.meta.url), engine);
    fs.mkdirSync(join(root, 'prisma'));
    for (const [path, text] of Object.entries(FILES)) write(path, text);
    await run(MIGRATE);
  });

  test.runIf(IS_FULL_RUN)('seeded rows survive a migration that rebuilds the table', async () => {
    await run(SEED);
    const added = 'text String\n  author String @default("nobody")';
    write('prisma/schema.prisma', SCHEMA.replace('text String', added));
    await run(MIGRATE.replace('first', 'author'));
    const printed = await run(APP);
    expect(printed).toContain("{ id: 1000, text: 'welcome', author: 'nobody' }");
    expect(printed).toContain("{ id: 1001, text: 'hello', author: 'nobody' }");
  });

  test('a cluster is seeded, and Studio reads and edits it', async () => {
    const nodes = await startThreeNodes(join(root, 'cluster'));
    onTestFinished(async () => {
      await Promise.all(nodes.map((node) => node.close()));
    });
    const { address } = nodes[1];
    await run(SEED.replace('NODE_ENV=development', `QUORATE_SERVERS=${address}`));

    const port = await freePort();
    const cluster = `QUORATE_STANDBY=0 QUORATE_SERVERS=${address}`;
    const studio = start(
      `${STUDIO.replace('NODE_ENV=development', cluster).trim()} --port ${port}`,
    );
    await studio.says('Prisma Studio is running');
    // Studio's page sends its SQL to the server like this.
    const ask = async (request: object): Promise<unknown> => {
      const body = JSON.stringify(request);
      return (await fetch(`http://127.0.0.1:${port}/bff`, { method: 'POST', body })).json();
    };
    const query = { sql: 'select id, text from Note', parameters: [] };
    const rows = [{ id: 1000, text: 'welcome' }];
    expect(await ask({ procedure: 'query', query })).toEqual([null, rows]);
    const edit = {
      sql: 'update Note set text = ? where id = ? returning text',
      parameters: ['edited', 1000],
    };
    const edited = [{ text: 'edited' }];
    expect(await ask({ procedure: 'transaction', queries: [edit] })).toEqual([null, [edited]]);
    expect(await nodes[2].database('app').query('select text from Note')).toEqual(edited);
    await studio.stop('SIGINT');
  });

  test.runIf(IS_FULL_RUN)(
    'with tables.external, a migration keeps the index of substrings',
    async () => {
      const page = 'docs/build/substring-search.md';
      const migrations = join(root, 'prisma/migrations');
      const last = fs
        .readdirSync(migrations)
        .filter((name) => /^\d/.test(name))
        .toSorted()
        .at(-1);
      const table =
        'CREATE TABLE "document" ("id" TEXT NOT NULL PRIMARY KEY, "title" TEXT NOT NULL);';
      fs.mkdirSync(join(migrations, `${last}_search`));
      write(`prisma/migrations/${last}_search/migration.sql`, `${table}\n${STRING_KEY.migration}`);
      write('prisma/migrations/document_search.repeatable.sql', STRING_KEY.repeatable);
      write('prisma.config.ts', blocks(page, 'ts')[0]);
      const model = 'model document {\n id String @id\n title String\n views Int @default(0)\n}\n';
      fs.appendFileSync(join(root, 'prisma/schema.prisma'), model);
      // The WebAssembly engine can write a migration only if the earlier ones are applied.
      await run('npx prisma migrate deploy; npx prisma migrate dev --name views');
      const [path] = fs.globSync(join(migrations, '*_views/migration.sql'));
      const sql = fs.readFileSync(path, 'utf8');
      expect(sql).toContain('DROP TABLE "document";');
      expect(sql).not.toContain('document_search');

      fs.writeFileSync(path, `-- quorate: recreate=document\n${sql}`);
      write(
        'search.mjs',
        `import { openDatabase } from 'quorate';
      const db = await openDatabase({ name: 'app', migrations: 'prisma/migrations' });
      await db.execute("INSERT INTO document (id, title) VALUES ('a', 'Un éclair'), ('b', 'Claire')");
      ${STRING_KEY.sample} await db.close();`,
      );
      const printed = await run('NODE_ENV=test node search.mjs');
      expect(printed).toContain('Un éclair');
      expect(printed).not.toContain('Claire');
      // Prisma has recorded the checksum of the original.
      fs.writeFileSync(path, sql);
    },
  );

  test("Prisma's shadow database cannot replay an index on quorate_casefold", async () => {
    const folder = 'prisma/migrations/29990101000000_unique_text';
    fs.mkdirSync(join(root, folder));
    const index = 'CREATE UNIQUE INDEX note_text ON "Note" (quorate_casefold(text));';
    write(`${folder}/migration.sql`, index);
    const { code, stderr } = await start(MIGRATE).finish(140_000);
    expect(stderr).toContain('P3006');
    expect(stderr).toContain('no such function: quorate_casefold');
    expect(code).toBe(1);
  });
});
