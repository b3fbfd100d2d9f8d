import { join } from 'node:path';
import { expect, test } from 'vitest';
import * as current from '../../src/index.ts';
import { freePort } from '../support/processes/processes.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { buildRelease, PREVIOUS_RELEASE } from './earlier-releases.ts';

const root = directoryForFile('seed-under-older-leader');
const PATIENT = { timeout: 120_000 };

function migrationsOf({ defineMigrations, sqlMigration }: typeof current, count: number) {
  const entries = [
    sqlMigration('1_init', 'create table permission (name)'),
    sqlMigration('2_tidy', 'delete from permission', { kind: 'contract', mayLoseRows: true }),
    sqlMigration('3_seed', "insert into permission values ('export')", { kind: 'expand' }),
  ];
  return defineMigrations({ entries: entries.slice(0, count) });
}

test('an upgraded node keeps a seed behind its contract while 0.8.0 leads', async () => {
  const { library: earlier } = await buildRelease(PREVIOUS_RELEASE, join(root, 'release'));
  const optionsOf = async (name: string) => ({
    dir: join(root, name),
    address: `127.0.0.1:${await freePort()}`,
    electionTimeoutMs: 10_000,
    log: () => undefined,
  });
  const leader = await earlier.startNode(await optionsOf('leader'));
  const nodes = [leader];
  try {
    await leader.ready();
    const servers = [leader.address];
    const schema = { migrations: migrationsOf(earlier, 1) };
    const old = earlier.connect({ servers, database: 'app', schema });
    await old.schema?.ready();
    for (const name of ['second', 'third'])
      nodes.push(await current.startNode({ ...(await optionsOf(name)), peers: servers }));
    const upgraded = nodes[1];
    const roles = async () => (await upgraded.cluster.members()).map(({ role }) => role);
    await expect.poll(roles, PATIENT).toEqual(['voter', 'voter', 'voter']);
    const seen: string[] = [];
    const next = upgraded.database('app', {
      schema: {
        migrations: migrationsOf(current, 3),
        onEvent(event) {
          if (event.kind === 'blocked') seen.push(event.error.message);
          if (event.kind === 'committed') seen.push(`${event.name} is applied`);
        },
      },
    });
    const seedEvents = (): string[] => seen.filter((text) => text.startsWith('3_seed'));
    await expect.poll(seedEvents, PATIENT).not.toEqual([]);
    expect(seedEvents()[0]).toContain('must follow the earlier contract 2_tidy');
    await old.close();
    await next.schema?.wait();
    expect(await next.query('select name from permission')).toEqual([{ name: 'export' }]);
  } finally {
    await Promise.all(nodes.map((node) => node.close()));
  }
});
