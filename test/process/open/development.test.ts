import { once } from 'node:events';
import { existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import process from 'node:process';
import { expect, onTestFinished, test } from 'vitest';
import { FaultyHost, prepareFaults } from '../../support/processes/faults.ts';
import { freeAddress } from '../../support/processes/processes.ts';
import { PATIENT, Shop } from './shop.ts';

const DEVELOPMENT = { NODE_ENV: 'development' };
const ADD = "insert into item (name) values ('lamp')";
const COUNT = 'select count(*) as items from item';

test('a running server applies new migrations, also a corrected one and a breaking one of a script', async () => {
  const shop = new Shop();
  const server = shop.start(DEVELOPMENT);
  await server.ask('query', ADD);
  const untilSelected = (column: string, route: 'query' | 'transaction' = 'query') =>
    expect
      .poll(() => server.ask(route, `select ${column} from item`), PATIENT)
      .toEqual([{ [column]: null }]);

  shop.migration('0002_price', 'ALTER TABLE item ADD price;');
  expect(await server.ask('reload')).toBe(true);
  expect(await server.ask('query', 'select price from item')).toEqual([{ price: null }]);

  shop.migration('0003_size', 'ALTER TABLE item ADD size;');
  await untilSelected('size', 'transaction');

  shop.migration('0004_weight', 'ALTER TABLE itme ADD weight;');
  expect(await server.ask('reload')).toMatchObject({ message: expect.stringContaining('itme') });
  shop.migration('0004_weight', 'ALTER TABLE item ADD weight;');
  await untilSelected('weight');

  shop.migration('0005_no_color', 'ALTER TABLE item DROP color;');
  expect(await shop.script(DEVELOPMENT, COUNT)).toMatchObject({
    code: 0,
    stdout: '[{"items":1}]\n',
  });
  await untilSelected('price');
  await expect.poll(() => server.ask('readiness'), PATIENT).toMatchObject({ state: 'serving' });
});

test('processes that start together share one node and its HTTP port, and one takes over', async () => {
  const shop = new Shop();
  const variables = { ...DEVELOPMENT, QUORATE_HTTP: await freeAddress() };
  const all = [1, 2, 3].map(() => shop.start(variables));
  for (const each of all) await each.ask('query', ADD);
  const owners = all.filter(({ stderr }) => stderr.includes('not replicated'));
  expect(owners).toHaveLength(1);
  await owners[0].stop('SIGKILL');
  for (const other of all.filter((each) => !each.hasEnded))
    expect(await other.ask('query', COUNT)).toEqual([{ items: 3 }]);
});

test('a process does not create the folder of a renamed project again', async () => {
  const shop = new Shop();
  const server = shop.start(DEVELOPMENT);
  await server.ask('query', ADD);
  const worker = shop.start(DEVELOPMENT);
  await worker.ask('query', ADD);
  const renamed = new Shop();
  rmSync(renamed.directory, { recursive: true });
  renameSync(shop.directory, renamed.directory);
  await server.finish();
  await expect.poll(() => worker.stderr, PATIENT).toContain('has been renamed or deleted');
  expect(existsSync(shop.directory)).toBe(false);
  expect(await renamed.script(DEVELOPMENT, COUNT)).toMatchObject({ stdout: '[{"items":2}]\n' });
});

test('the node keeps its port while scripts that start together pass it on', async () => {
  const shop = new Shop();
  const scripts = (count: number) =>
    Promise.all(Array.from({ length: count }, () => shop.script(DEVELOPMENT, ADD)));
  const runs = [...(await scripts(1)), ...(await scripts(4)), ...(await scripts(4))];
  expect(runs.filter(({ code }) => code !== 0)).toEqual([]);
  const addresses = runs.flatMap(
    ({ stderr }) => stderr.match(/127\.0\.0\.1:\d+(?=\. It is not)/g) ?? [],
  );
  expect(addresses.length).toBeGreaterThan(2);
  expect(new Set(addresses).size).toBe(1);
});

test('the node moves with its data when its port is taken', async () => {
  const shop = new Shop();
  const { stderr } = await shop.script(DEVELOPMENT, ADD);
  const other = createServer().listen(Number(/127\.0\.0\.1:(\d+)/.exec(stderr)?.[1]), '127.0.0.1');
  onTestFinished(() => void other.close());
  await once(other, 'listening');
  const server = shop.start(DEVELOPMENT);
  await server.ask('query', ADD);
  expect(await shop.script(DEVELOPMENT, COUNT)).toMatchObject({
    code: 0,
    stdout: '[{"items":2}]\n',
  });
});

test('a project and its copy run together, each on its own data', async () => {
  const original = new Shop();
  const server = original.start(DEVELOPMENT);
  await server.ask('query', ADD);
  const copy = original.copy();
  copy.migration('0002_price', 'ALTER TABLE item ADD price;');
  const all = [1, 2, 3].map(() => copy.start(DEVELOPMENT));
  for (const each of all) await each.ask('query', ADD);
  for (const each of all) expect(await each.ask('query', COUNT)).toEqual([{ items: 4 }]);
  expect(await server.ask('query', 'select * from item')).toEqual([{ name: 'lamp', color: null }]);
});

test.runIf(process.platform === 'linux')(
  'a copy whose node is slow to elect itself does not turn to the original',
  async () => {
    const original = new Shop();
    const server = original.start(DEVELOPMENT);
    await server.ask('query', ADD);
    const copy = original.copy();
    const root = prepareFaults();
    onTestFinished(() => rmSync(root, { recursive: true }));
    const host = new FaultyHost(root);
    // Longer than a starting node waits for its own election.
    host.strike('sync', 'slow', 2_200);
    const slow = copy.start({
      ...DEVELOPMENT,
      ...host.env,
      FAULTS_DIRECTORY: copy.path('quorate-data/metadata'),
    });
    await slow.ask('query', ADD);
    expect(host.hits).toBeGreaterThan(0);
    expect(await server.ask('query', COUNT)).toEqual([{ items: 1 }]);
  },
);

test('outside development, the copy of a running node is refused', async () => {
  const original = new Shop();
  await original.start(DEVELOPMENT).ask('query', ADD);
  const args = ['start', '--dir', 'quorate-data', '--address', await freeAddress(), '--moved'];
  expect(await original.copy().command(...args)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('DIRECTORY_OF_ANOTHER_NODE'),
  });
});

test("a client does not follow its node's port to another copy of the project", async () => {
  const original = new Shop();
  await original.script(DEVELOPMENT, ADD);
  const copy = original.copy();
  const owner = copy.start(DEVELOPMENT);
  await owner.ask('query', ADD);
  const worker = copy.start(DEVELOPMENT);
  await worker.ask('query', ADD);
  worker.signal('SIGSTOP');
  await owner.stop();
  const server = original.start(DEVELOPMENT);
  await server.ask('query', COUNT);
  worker.signal('SIGCONT');
  await expect.poll(() => worker.ask('query', COUNT), PATIENT).toEqual([{ items: 3 }]);
  await worker.ask('query', ADD);
  expect(await server.ask('query', COUNT)).toEqual([{ items: 1 }]);
});

test.each(['missing', 'empty', "drizzle-kit's empty"])(
  'a folder of migrations that is %s gets a warning, and is read again later',
  async (kind) => {
    const shop = new Shop();
    rmSync(shop.path('migrations'), { recursive: true });
    if (kind === 'empty') mkdirSync(shop.path('migrations'));
    if (kind.startsWith('drizzle')) {
      mkdirSync(shop.path('migrations/meta'), { recursive: true });
      writeFileSync(shop.path('migrations/meta/_journal.json'), '{"entries":[]}');
    }
    expect((await shop.script({ NODE_ENV: 'test' }, COUNT)).stderr).toContain('MIGRATION_FOLDER');
    // The space is what `set NODE_ENV=development && node` leaves in cmd.
    const server = shop.start({ NODE_ENV: 'development ' });
    await server.says('there is no migration in');
    expect(await server.ask('readiness')).toMatchObject({ state: 'serving' });
    rmSync(shop.path('migrations'), { recursive: true, force: true });
    mkdirSync(shop.path('migrations'));
    shop.migration('0001_item', 'CREATE TABLE item (name TEXT);');
    await expect.poll(() => server.ask('query', COUNT), PATIENT).toEqual([{ items: 0 }]);
  },
);

test('every command that talks to a node finds the running one', async () => {
  const shop = new Shop();
  const http = await freeAddress();
  const server = shop.start({ ...DEVELOPMENT, QUORATE_HTTP: http });
  await server.ask('query', ADD);
  const output = async (line: string): Promise<string> => {
    const finished = await shop.command(...line.split(' '));
    expect(finished, line).toMatchObject({ code: 0 });
    return finished.stdout;
  };
  expect(await output('migrate check -m migrations --dry-run')).not.toBe('no findings\n');
  await output('backup shop saved.sqlite');
  await server.ask('query', ADD);
  expect((await shop.command('restore', 'shop=saved.sqlite')).stderr).toContain(
    '--dir is required',
  );
  await output('restore --only shop --yes saved.sqlite');
  await expect.poll(() => server.ask('query', COUNT), PATIENT).toEqual([{ items: 1 }]);
  await output('copy shop second');
  await output('delete second --yes');
  await output('token add reports shop');
  expect(await output('token list')).toContain('reports');
  expect(await output('cluster list')).toContain('voter');
  expect(await output('dashboard --print')).toBe(`http://${http}/dashboard/\n`);
  await server.stop();
  expect(await shop.command('delete', 'shop', '--yes')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('--servers is required'),
  });
});
