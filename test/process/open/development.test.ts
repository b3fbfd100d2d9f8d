import { once } from 'node:events';
import { createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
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
