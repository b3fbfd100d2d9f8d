import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterEach, beforeAll, expect, it } from 'vitest';
import * as app from '../../src/index.ts';
import { IS_FULL_RUN } from '../support/full-run.ts';
import { lead, votersAmong } from '../support/processes/members.ts';
import { eventually, freePort, NodeProcess } from '../support/processes/processes.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { buildRelease, RELEASE_2 } from './earlier-releases.ts';
import { FORMAT_1 } from './log-formats.ts';

/* Renames beside the nodes and clients of an earlier version of Quorate, which cannot serve old names. */

type Library = typeof app;
type Client = ReturnType<Library['connect']>;

const root = directoryForFile('renames');
const EARLIER_PROGRAM = join(root, 'earlier', 'bin', 'quorate.js');
const USER = `create table user (id integer primary key, full_name text not null);
  insert into user values (1, 'Ada')`;
const PLAIN = { rows: 'plain' } as const;
let earlier: Library;
const running: NodeProcess[] = [];
const clients: Client[] = [];

beforeAll(async () => {
  await buildRelease(RELEASE_2, join(root, 'earlier'));
  earlier = await import(pathToFileURL(join(root, 'earlier/dist/app/quorate.js')).href);
});

afterEach(async () => {
  await Promise.all(clients.splice(0).map((client) => client.close()));
  await Promise.all(running.splice(0).map((node) => node.stop('SIGKILL')));
});

/** Starts a node of this version, or of the one whose `program` is given. */
async function start(port: number, joins: string[], program?: string): Promise<NodeProcess> {
  const node = NodeProcess.inPlace(port, join(root, `node-${port}`), joins, program);
  running.push(node);
  await node.start();
  return node;
}

/** Opens a release of the application with a version of Quorate. `waits` collects why its migrations wait. */
function release(
  library: Library,
  servers: string[],
  more: readonly app.Step[],
  waits: string[] = [],
): Client {
  const entries = [library.sqlMigration('0001_user', USER, { kind: 'expand' }), ...more];
  const onEvent = (event: app.SchemaEvent): void => {
    if (event.kind === 'blocked') waits.push(event.error.message);
  };
  const schema = { migrations: library.defineMigrations({ entries }), onEvent };
  const client = library.connect({ servers, database: 'app', schema });
  clients.push(client);
  return client;
}

it.runIf(IS_FULL_RUN)(
  'a rename waits until all members serve old names, and a downgraded node refuses the older release',
  async () => {
    const ports = [await freePort(), await freePort(), await freePort()];
    const servers = ports.map((port) => `127.0.0.1:${port}`);
    let first = await start(ports[0], [], EARLIER_PROGRAM);
    for (const port of ports.slice(1)) await start(port, ['--join', servers[0]]);
    const old = release(earlier, servers, []);
    await old.schema?.ready();
    await votersAmong(servers.join(','), 3);
    await lead(old, servers[0]);
    const waits: string[] = [];
    const rename = 'alter table user rename column full_name to name';
    const fresh = release(
      app,
      servers,
      [app.sqlMigration('0002_name', rename, { kind: 'expand' })],
      waits,
    );
    const waitsWith = (reason: RegExp): Promise<boolean> =>
      eventually(
        `a wait with ${reason}`,
        async () => waits.some((why) => reason.test(why)) || undefined,
      );
    await waitsWith(/older code would break: upgrade it/);
    await votersAmong(servers.join(','), 3);
    await lead(old, servers[1]);
    await waitsWith(new RegExp(`cannot keep the old names available on ${servers[0]}`));
    await old.execute("insert into user (full_name) values ('Bob')");

    await first.stop();
    first = await start(ports[0], FORMAT_1);
    await fresh.schema?.ready();
    await old.execute("insert into user (full_name) values ('Cy')");
    for (const readFrom of servers) {
      const last = 'select * from user where id = 3';
      expect(await old.first(last, [], { ...PLAIN, readFrom })).toEqual({ id: 3, full_name: 'Cy' });
      expect(await fresh.first(last, [], { ...PLAIN, readFrom })).toEqual({ id: 3, name: 'Cy' });
    }

    await first.stop();
    await start(ports[0], [], EARLIER_PROGRAM);
    const onEarlier = { ...PLAIN, readFrom: servers[0] };
    expect(await fresh.first('select * from user', [], onEarlier)).toEqual({ id: 1, name: 'Ada' });
    await expect(old.first('select * from user', [], onEarlier)).rejects.toMatchObject({
      code: 'SCHEMA_FENCED',
    });
  },
);

it('a rename that the earlier version began in three steps is finished in three steps', async () => {
  const port = await freePort();
  const servers = [`127.0.0.1:${port}`];
  const node = await start(port, [], EARLIER_PROGRAM);
  const change = ['0002_name', 'user.full_name to name text not null'] as const;
  const old = release(earlier, servers, []);
  await old.schema?.ready();
  const begun = release(earlier, servers, earlier.changeColumns(...change));
  await begun.schema?.ready();
  await node.stop();
  await start(port, []);

  const fresh = release(app, servers, app.changeColumns(...change));
  await fresh.schema?.ready();
  await old.execute("insert into user (full_name) values ('Bob')");
  await begun.close();
  await old.close();
  await fresh.schema?.wait();
  expect(await fresh.query('select * from user', [], PLAIN)).toEqual([
    { id: 1, name: 'Ada' },
    { id: 2, name: 'Bob' },
  ]);
  expect(await fresh.query("select name from sqlite_schema where type = 'trigger'")).toEqual([]);
});

it.runIf(IS_FULL_RUN)(
  "the earlier version's client gets changed rows with the old name, and a table's rename waits for it",
  async () => {
    const port = await freePort();
    const servers = [`127.0.0.1:${port}`];
    await start(port, []);
    const old = release(earlier, servers, []);
    await old.schema?.ready();
    const undeclared = earlier.connect({ servers, database: 'app' });
    clients.push(undeclared);
    const feeds = [old, undeclared].map((client) => client.changes({ rows: ['user'], after: 0 }));
    for (const feed of feeds) await feed.next();
    const renames = [
      ...app.changeColumns('0002_name', 'user.full_name to name'),
      app.sqlMigration('0003_title', 'alter table user rename name to title', { kind: 'expand' }),
    ];
    const fresh = release(app, servers, renames);
    await fresh.schema?.ready();
    await fresh.execute("update user set title = 'Eve' || char(10)");
    for (const feed of feeds) {
      const { value } = await feed.next();
      expect(value).toMatchObject({
        old: { full_name: 'Ada' },
        new: { id: 1, full_name: 'Eve\n', title: 'Eve\n' },
      });
      await feed.return?.();
    }

    const waits: string[] = [];
    const moved = app.sqlMigration('0004_person', 'alter table user rename to person', {
      kind: 'expand',
    });
    release(app, servers, [...renames, moved], waits);
    await eventually('the wait', async () =>
      waits.find((why) => /feeds do not follow a renamed table/.test(why)),
    );
  },
);

it('after a rename in one step, the earlier version serves the release before it, and refuses the one that has it', async () => {
  const port = await freePort();
  const servers = [`127.0.0.1:${port}`];
  await start(port, []);
  const change = ['0002_name', 'user.full_name to name text not null'] as const;
  await release(app, servers, app.changeColumns(...change)).schema?.ready();
  const before = release(earlier, servers, []);
  await before.schema?.ready();
  expect(await before.query('select * from user', [], PLAIN)).toEqual([
    { id: 1, full_name: 'Ada' },
  ]);
  const same = release(earlier, servers, earlier.changeColumns(...change));
  await expect(same.schema?.ready()).rejects.toMatchObject({ code: 'SCHEMA_DIVERGED' });
  // The remedy of the manual: the statement in place of the line.
  const statement = 'alter table "user" rename column "full_name" to "name";';
  const spelled = release(earlier, servers, [
    earlier.sqlMigration('0002_name', statement, { kind: 'expand' }),
  ]);
  await spelled.schema?.ready();
  expect(await spelled.query('select * from user', [], PLAIN)).toEqual([{ id: 1, name: 'Ada' }]);
});
