import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { afterEach, expect, test } from 'vitest';
import { eventually, freePort } from '../../support/processes/processes.ts';
import { PROGRAM, Program, quorateInProcess } from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* Follows docs/migrations/undo-a-release.md, with the commands that it prints. */

const PAGE = 'docs/migrations/undo-a-release.md';
const manual = readFileSync(new URL(`../../../${PAGE}`, import.meta.url), 'utf8');
const [START, FIND_TIME, COPY, RESTORE] = [...manual.matchAll(/^ +quorate (.*)$/gm)].map(
  ([, command]) => command,
);
const LIMIT_MS = 400_000;

/** An instance writes one note with the name of its release. Like the ORM set-ups, it exits if it is refused. */
const APPLICATION = `
  import { connect, defineMigrations, sqlMigration, startNode } from '${new URL('../../../dist/app/quorate.js', import.meta.url)}';
  const { LAYOUT, RELEASE, DATA, ADDRESS, ALL, BACKUPS } = process.env;
  const entries = [sqlMigration('1_note', "create table note (release, body default 'kept')")];
  if (RELEASE === 'bad') entries.push(sqlMigration('2_change', 'alter table note drop body'));
  if (RELEASE === 'corrected') entries.push(sqlMigration('2_change', 'alter table note add title'));
  const schema = { migrations: defineMigrations({ entries }), release: RELEASE };
  const peers = ALL.split(',');
  const backup = { everyMs: 3_600_000, to: BACKUPS };
  const node = LAYOUT === 'embedded' ? await startNode({ dir: DATA, address: ADDRESS, peers, backup }) : undefined;
  const db = node?.database('app', { schema }) ?? connect({ servers: peers, database: 'app', schema });
  await db.schema.ready();
  await db.execute('insert into note (release) values (?)', [RELEASE], { key: RELEASE + ADDRESS });
  process.on('SIGTERM', () => (node ?? db).close().finally(() => process.exit()));
  setInterval(() => undefined, 1000);
  console.log('has written');`;

const root = directoryForFile('undo-release');

afterEach(() => Program.killAll());

async function stop(programs: readonly Program[]): Promise<void> {
  await Promise.all(programs.map((each) => each.stop()));
}

test.each([
  ['embedded', 3],
  ['clients', 1],
])(
  'a breaking release is undone: %s',
  async (layout, count) => {
    mkdirSync(join(root, layout));
    const hosts: { DATA: string; ADDRESS: string }[] = [];
    for (let i = 0; i < count; i++)
      hosts.push({
        DATA: join(root, layout, `data-${i}`),
        ADDRESS: `127.0.0.1:${await freePort()}`,
      });
    const ALL = hosts.map(({ ADDRESS }) => ADDRESS).join();
    const shared = { ALL, LAYOUT: layout, BACKUPS: join(root, layout, 'backups') };

    const typed = (command: string, env: object = {}): Program => {
      const line = `exec "$0" "$1" ${command.replace('/mnt/backup/quorate', '$BACKUPS')}`;
      return new Program(['bash', '-c', line, process.execPath, PROGRAM], {
        env: { ...shared, ...env },
      });
    };
    const startNodes = async (): Promise<Program[]> => {
      const nodes = hosts.map((host) => typed(START, host));
      for (const node of nodes) await node.says('serves');
      return nodes;
    };
    const launch = (RELEASE: string): Program[] =>
      hosts.map(
        (host) =>
          new Program([process.execPath, '--input-type=module', '-e', APPLICATION], {
            env: { ...shared, ...host, RELEASE },
          }),
      );
    const deploy = async (release: string): Promise<Program[]> => {
      const instances = launch(release);
      for (const instance of instances) await instance.says('has written');
      return instances;
    };
    const notes = async (database: string): Promise<string> =>
      (
        await quorateInProcess([
          'shell',
          '--mode=list',
          '-s',
          ALL,
          database,
          'select *, count(*) from note group by release',
        ])
      ).stdout;

    if (layout === 'clients') await startNodes();
    const old = await deploy('old');
    await eventually('a complete backup from before the migration', async () => {
      const { stdout } = await quorateInProcess(['restore', '--list', '--json', shared.BACKUPS]);
      const listed: { time: string; problem?: string }[] = JSON.parse(stdout);
      // The time of a backup is rounded up to a whole second.
      return listed.find(
        ({ time, problem }) => problem === undefined && Date.parse(time) < Date.now(),
      );
    });
    await stop(old);
    await stop(await deploy('bad'));
    const refused = launch('old');
    const { stderr } = await Promise.race(refused.map((each) => each.finish()));
    expect(stderr).toContain('SCHEMA_TOO_NEW');
    expect(stderr).toContain(PAGE);

    await stop(refused);
    const nodes = layout === 'embedded' ? await startNodes() : [];
    const [, AT] = /2_change\W+(\S+Z)/.exec((await typed(FIND_TIME).finish()).stdout) ?? [];
    expect(await typed(COPY).finish()).toMatchObject({ code: 0 });
    await expect
      .poll(() => typed(RESTORE, { AT }).finish(), { interval: 3_000, timeout: 90_000 })
      .toMatchObject({ code: 0, stderr: expect.stringContaining('to undo') });
    await stop(nodes);
    const previous = await deploy('previous');

    expect(await notes('app')).toBe(`old|kept|${count}\nprevious|kept|${count}\n`);
    expect(await notes('app-undone')).toBe(`bad|${count}\nold|${count}\n`);
    await stop(previous);
    await deploy('corrected');
    expect(await notes('app')).toContain(`corrected|kept||${count}\n`);
  },
  LIMIT_MS,
);
