/* What an application with nothing but `openDatabase` is told, followed literally. */
import { rmSync } from 'node:fs';
import process from 'node:process';
import { expect, test } from 'vitest';
import { votersAmong } from '../../support/processes/members.ts';
import { freeAddress } from '../../support/processes/processes.ts';
import { PROGRAM, Program, quorate } from '../../support/processes/program.ts';
import { memberVariables, PATIENT, Shop } from './shop.ts';

const DEVELOPMENT = { NODE_ENV: 'development' };
const ADD = "insert into item (name) values ('lamp')";
const COUNT = 'select count(*) as items from item';

const variablesIn = (text: string) =>
  Object.fromEntries([...text.matchAll(/(QUORATE_\w+)=([\w.:,-]*\w)/g)].map(([, ...pair]) => pair));

const inProject = (shop: Shop, ...args: string[]) =>
  new Program([process.execPath, PROGRAM, ...args], { cwd: shop.directory }).finish();

test('a single node continues at a new address, and logs as its variables say', async () => {
  const shop = new Shop();
  const [before] = await memberVariables(1);
  await shop.script(before, ADD);
  const address = await freeAddress();
  const moved = { ...before, QUORATE_ADDRESS: address, QUORATE_PEERS: address };
  const { stderr } = await shop.script(moved, COUNT);
  expect(stderr).not.toContain('--moved');
  const logging = { QUORATE_LOG_FORMAT: 'json', QUORATE_MEMOYR: '64MiB' };
  const followed = await shop.script({ ...moved, ...variablesIn(stderr), ...logging }, COUNT);
  expect(followed.stdout).toBe('[{"items":1}]\n');
  const records = followed.stderr
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  expect(records.map(({ level }) => level)).toContain('info');
  expect(records[0].message).toMatch(/^QUORATE_MEMOYR .* QUORATE_MEMORY /);
});

test('a first start never mentions recover, and the status says how to replace an instance', async () => {
  const shop = new Shop();
  const variables = await memberVariables(3);
  const { QUORATE_PEERS: peers, QUORATE_ADDRESS: lost } = variables[2];
  const start = (own: NodeJS.ProcessEnv) => shop.start({ ...own, QUORATE_MEMORY: '64MiB' });
  const members = [start(variables[0])];
  await members[0].says('QUORATE_PEERS list');
  members.push(start(variables[1]), start(variables[2]));
  for (const each of members) await each.ask('query', ADD);
  await votersAmong(peers, 3);
  expect(members.map(({ stderr }) => stderr).join()).not.toMatch(/recover|--peers/);

  await members[2].stop('SIGKILL');
  const advice = async () => {
    const status = JSON.parse((await quorate(['status', '-s', peers, '--json'])).stdout);
    return status.members.find((each: { address: string }) => each.address === lost).problem;
  };
  let problem = '';
  await expect.poll(async () => (problem = await advice()), PATIENT).toContain('replacement');
  expect(problem).not.toContain('quorate start');
  expect(variablesIn(problem)).toMatchObject({ QUORATE_ADDRESS: lost, QUORATE_MEMORY: '64MiB' });
  expect(await shop.start(variablesIn(problem)).ask('query', COUNT)).toEqual([{ items: 3 }]);
});

test('an instance names the migration that it waits for', async () => {
  const shop = new Shop();
  const [variables] = await memberVariables(1);
  shop.migration('0002_tag', 'CREATE TABLE tag (id INTEGER PRIMARY KEY, name TEXT);');
  await shop.script(
    variables,
    'insert into tag (id) values (1), (2), (3), (4), (5), (6), (7), (8)',
  );
  const options = ['kind=data', 'table=tag', 'key=id', 'rows=1', 'pauseMs=20000'];
  const header = options.map((option) => `-- quorate: ${option}\n`).join('');
  shop.migration(
    '0003_fill',
    `${header}update tag set name = id where id > :after and id <= :upto;`,
  );
  const instance = shop.start(variables);
  await instance.says('fill of shop: ');
  expect(instance.stderr).toMatch(/waiting for the migration \w*fill of shop: \d rows/);
});

test('commands find the development node, and a switch of branches shows how to reset it', async () => {
  const shop = new Shop();
  shop.migration('0002_no_color', 'ALTER TABLE item DROP color;');
  const server = shop.start(DEVELOPMENT);
  await server.ask('query', ADD);
  expect((await inProject(shop, 'shell', 'shop', 'select name from item')).stdout).toContain(
    'lamp',
  );
  expect((await inProject(shop, 'migrate', 'status')).stdout).toContain('no_color');
  expect((await inProject(shop, 'status')).stdout).toContain('leader');
  await server.stop();

  rmSync(shop.path('migrations/0002_no_color.sql'));
  const { stderr } = await shop.script(DEVELOPMENT, COUNT);
  expect(stderr).toContain('SCHEMA_TOO_NEW');
  const [, command] = /run: npx quorate (.*)/.exec(stderr) ?? [];
  expect(await inProject(shop, ...command.split(' '))).toMatchObject({ code: 0 });
  const after = await shop.script(DEVELOPMENT, 'select count(color) as items from item');
  expect(after.stdout).toBe('[{"items":0}]\n');
});
