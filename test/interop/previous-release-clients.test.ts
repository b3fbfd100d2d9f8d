// A client of the previous release relies on a safeguard of the leader only if the leader says that it has it.
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import * as current from '../../src/index.ts';
import { freeAddress } from '../support/processes/processes.ts';
import { directoryForFile, directoryForTest } from '../support/temporary-directory.ts';
import { buildRelease, PREVIOUS_RELEASE } from './earlier-releases.ts';

type Library = typeof current;

const root = directoryForFile('previous-release-clients');
const { library: previous } = await buildRelease(PREVIOUS_RELEASE, join(root, 'release'));
const PATIENT = { timeout: 120_000 };

async function startLeader(library: Library): Promise<readonly string[]> {
  const [dir, address] = [directoryForTest('leader'), await freeAddress()];
  const node = await library.startNode({ dir, address, threads: false, log: () => undefined });
  onTestFinished(() => node.close());
  await node.ready();
  return [address];
}

function migrationsOf({ defineMigrations, sqlMigration }: Library, count: number) {
  const entries = [
    sqlMigration('1_init', 'create table permission (name)'),
    sqlMigration('2_tidy', 'delete from permission', { kind: 'contract', mayLoseRows: true }),
    sqlMigration('3_seed', "insert into permission values ('export')", { kind: 'expand' }),
  ];
  return defineMigrations({ entries: entries.slice(0, count) });
}

describe.each([
  { name: 'a client of the previous release under this leader', client: previous, leader: current },
  { name: 'this client under a leader of the previous release', client: current, leader: previous },
])('$name', ({ client, leader }) => {
  test("has a Date refused beside SQLite's own timestamps", async () => {
    await using db = client.connect({ servers: await startLeader(leader), database: 'app' });
    await db.executeMultiple(`create table session (created text default current_timestamp);
      insert into session default values`);
    // As an ISO string, the start of today would be later than all of today's rows.
    const midnight = new Date(new Date().setUTCHours(0, 0, 0, 0));
    const purge = db.execute('delete from session where created < ?', [midnight]);
    await expect(purge).rejects.toMatchObject({ code: 'PARAMETERS' });
    expect(await db.query('select * from session')).toHaveLength(1);
  });

  test('leaves it to the leader to keep a seed behind its contract', async () => {
    const options = { servers: await startLeader(leader), database: 'app' };
    await using old = client.connect({
      ...options,
      schema: { migrations: migrationsOf(client, 1) },
    });
    await old.schema?.ready();
    const seen: string[] = [];
    await using next = client.connect({
      ...options,
      schema: {
        migrations: migrationsOf(client, 3),
        onEvent(event) {
          if (event.kind === 'blocked') seen.push(event.error.message);
          if (event.kind === 'committed') seen.push(`${event.name} is applied`);
        },
      },
    });
    const seedEvents = (): string[] => seen.filter((text) => text.startsWith('3_seed'));
    await expect.poll(seedEvents, PATIENT).not.toEqual([]);
    expect(seedEvents()[0]).toContain('must follow the earlier contract 2_tidy');
    expect(seedEvents()[0]).not.toContain('upgrade the leader');
    await old.close();
    await next.schema?.wait();
    expect(await next.query('select name from permission')).toEqual([{ name: 'export' }]);
  });
});
