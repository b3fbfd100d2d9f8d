import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { quoteIdentifier } from '../../src/common/sql/index.ts';
import * as current from '../../src/index.ts';
import { IS_FULL_RUN } from '../support/full-run.ts';
import { compareWithReplay } from '../support/migrations/test-databases.ts';
import { freePort } from '../support/processes/processes.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { buildRelease, PREVIOUS_RELEASE } from './earlier-releases.ts';

/** Has one folder of migrations for each application. They belong to other projects, so they are not in this repository. */
const HISTORIES = process.env.QUORATE_HISTORIES ?? '';
const APPLICATIONS =
  HISTORIES === '' ? [] : readdirSync(HISTORIES).slice(0, IS_FULL_RUN ? undefined : 2);
const OBJECTS = `select type, name, sql from sqlite_schema where name not glob '*__quorate_*' order by name`;
const HISTORY = 'select ns, version, name, checksum from __quorate_schema_history order by 1, 2';

interface Version {
  readonly library: typeof current;
  readonly node: current.QuorateNode;
}

interface Outcome {
  /** The code of the error that has stopped the migrations. */
  readonly refusal: string | undefined;
  readonly objects: readonly object[];
  /** The applied migrations, with their checksums. */
  readonly history: readonly object[];
}

/** Builds a new database from an application's migrations, and returns its schema, rows and history. */
async function build(
  { library, node }: Version,
  application: string,
  lenientUntil?: string,
): Promise<Outcome> {
  const database = lenientUntil === undefined ? application : `${application}-lenient`;
  const folder = join(HISTORIES, application);
  const migrations = await library.migrationsFromFolder(folder, { gaps: true, lenientUntil });
  const client = library.connect({
    servers: [node.address],
    database,
    log: () => undefined,
    schema: { migrations },
  });
  const failure = await client.schema?.ready().catch((error: current.QuorateError) => error);
  await client.close();
  const db = node.database(database, { rows: 'plain' });
  const objects: object[] = [];
  for (const object of await db.query(OBJECTS)) {
    const all = `select * from ${quoteIdentifier(String(object.name))}`;
    const rows = object.type === 'table' ? await db.query(all) : [];
    // One application stores the current time in the rows that it seeds.
    objects.push({
      ...object,
      rows: rows.map((row) => ({ ...row, updatedAt: typeof row.updatedAt })),
    });
  }
  return { refusal: failure?.code, objects, history: await db.query(HISTORY) };
}

describe.skipIf(HISTORIES === '')('the histories in QUORATE_HISTORIES', () => {
  const root = directoryForFile('histories');
  const versions: Version[] = [];

  beforeAll(async () => {
    const { library: earlier } = await buildRelease(PREVIOUS_RELEASE, join(root, 'release'));
    for (const [i, library] of [earlier, current].entries()) {
      const address = `127.0.0.1:${await freePort()}`;
      const node = await library.startNode({
        dir: join(root, `node-${i}`),
        address,
        log: () => undefined,
      });
      versions.push({ library, node });
      await node.ready();
    }
  });

  afterAll(() => Promise.all(versions.map(({ node }) => node.close())));

  async function compare(application: string, lenientUntil?: string): Promise<Outcome> {
    const [before, now] = await Promise.all(
      versions.map((each) => build(each, application, lenientUntil)),
    );
    expect(now).toEqual(before);
    return now;
  }

  test.each(APPLICATIONS)('%s builds what the previous release builds', async (application) => {
    const { refusal } = await compare(application);
    if (refusal === undefined) return;
    const { program } = await current.migrationsFromFolder(join(HISTORIES, application), {
      gaps: true,
    });
    const lenient = await compare(application, program.manifest.entries.at(-1)?.name);
    expect(lenient.refusal).toBeUndefined();
  });
});

describe.skipIf(HISTORIES === '')("a test's database", () => {
  test.each(APPLICATIONS)('of %s is what a replay gives', async (application) => {
    onTestFinished(() => void vi.unstubAllEnvs().restoreAllMocks());
    const migrations = join(HISTORIES, application);
    const { program } = await current.migrationsFromFolder(migrations, { gaps: true });
    const lenientUntil = program.manifest.entries.at(-1)?.name;
    const outcome = await compareWithReplay({ name: 'app', migrations, gaps: true, lenientUntil });
    expect(outcome).not.toBe('refused');
  });
});
