import { execFileSync } from 'node:child_process';
import { copyFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { connect } from '../../../dist/index.js';
import { votersAmong } from '../../support/processes/members.ts';
import { freeAddress } from '../../support/processes/processes.ts';
import { Program } from '../../support/processes/program.ts';
import { type Instance, memberVariables, PATIENT, Shop } from './shop.ts';

const REGISTER = fileURLToPath(new URL('../../../dist/app/quorate-register.cjs', import.meta.url));
const ADD = "insert into item (name) values ('lamp')";
const COUNT = 'select count(*) as items from item';
const TLS = { QUORATE_CERT: 'own.crt', QUORATE_KEY: 'own.key', QUORATE_CA: 'ca.crt' };

const untilState = (instance: Instance, state: string) =>
  expect.poll(() => instance.ask('readiness'), PATIENT).toMatchObject({ state });

/** Writes a new certificate to the files of `TLS`, as the only trusted one. */
function replaceCertificate(shop: Shop): { cert: Buffer; key: Buffer } {
  const command =
    'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 400 -subj /CN=quorate ' +
    '-addext subjectAltName=DNS:quorate,IP:127.0.0.1 -keyout own.key -out own.crt';
  execFileSync('openssl', command.split(' '), { cwd: shop.directory, stdio: 'ignore' });
  copyFileSync(shop.path('own.crt'), shop.path('ca.crt'));
  return { cert: readFileSync(shop.path('own.crt')), key: readFileSync(shop.path('own.key')) };
}

test('a client names the servers that it waits for, and is ready only while they have a majority', async () => {
  const shop = new Shop();
  const variables = await memberVariables(3);
  const client = shop.start({ QUORATE_SERVERS: variables[0].QUORATE_PEERS });
  await client.says(`${variables[2].QUORATE_ADDRESS}: connection refused`);
  const members = variables.map((each) => shop.start(each));
  for (const each of [...members, client]) await untilState(each, 'serving');

  const leader = (await votersAmong(variables[0].QUORATE_PEERS, 3)).find((each) => each.leader);
  const at = variables.findIndex((each) => each.QUORATE_ADDRESS === leader?.address);
  for (const offset of [1, 2]) await members[(at + offset) % 3].stop('SIGKILL');
  expect(await client.ask('readiness')).toMatchObject({ state: 'not-ready' });
  await untilState(members[at], 'not-ready');
  shop.start(variables[(at + 1) % 3]);
  await untilState(client, 'serving');
});

test('a leader hands over when its process exits', async () => {
  const shop = new Shop();
  const variables = await memberVariables(3);
  // Without a handover, the others would follow the old leader for this long.
  const members = variables.map((each) => shop.start({ ...each, QUORATE_ELECTION_TIMEOUT: '5s' }));
  for (const each of members) await each.ask('query', ADD);
  const leader = (await votersAmong(variables[0].QUORATE_PEERS, 3)).find((each) => each.leader);
  const at = variables.findIndex((each) => each.QUORATE_ADDRESS === leader?.address);
  await using other = connect({
    servers: [variables[(at + 1) % 3].QUORATE_ADDRESS],
    database: 'shop',
  });
  expect(await members[at].stop()).toMatchObject({ code: 0 });
  const { leader: next } = await other.cluster.status(variables[(at + 1) % 3].QUORATE_ADDRESS);
  expect(next?.address).not.toBe(leader?.address);
  expect(await other.query(COUNT)).toEqual([{ items: 3 }]);
});

test('a script beside a member is refused, with a remedy that works', async () => {
  const shop = new Shop();
  const variables: NodeJS.ProcessEnv = {
    ...(await memberVariables(1))[0],
    QUORATE_HTTP: await freeAddress(),
  };
  await shop.start(variables).ask('query', ADD);
  const { stderr } = await shop.script(variables, COUNT);
  const [, unset, servers] = /unset ([A-Z_ ]+); export QUORATE_SERVERS=(\S+)/.exec(stderr) ?? [];
  for (const name of unset.split(' ')) variables[name] = undefined;
  expect(await shop.script({ ...variables, QUORATE_SERVERS: servers }, COUNT)).toEqual({
    code: 0,
    stdout: '[{"items":1}]\n',
    stderr: '',
  });
});

test.each([{}, { RAISES: '1' }])(
  'a failed node ends its process with code 1, whatever the handler of SIGTERM does: %j',
  async (handler) => {
    const shop = new Shop();
    const [variables] = await memberVariables(1);
    const member = shop.start({ ...variables, ...handler });
    await member.ask('query', ADD);
    rmSync(shop.path(variables.QUORATE_DIR), { recursive: true, maxRetries: 5 });
    expect(await member.finish()).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('its node has stopped'),
    });
  },
);

test('a member and its clients reload their certificates, and a revoked token is not ready', async () => {
  const shop = new Shop();
  const [variables] = await memberVariables(1);
  const address = variables.QUORATE_ADDRESS;
  const cluster = { servers: [address], database: 'shop' };
  await using before = connect({ ...cluster, tls: replaceCertificate(shop) });
  await shop.start({ ...variables, ...TLS, QUORATE_ACCEPT_TOKENS: '1' }).ask('query', ADD);
  const token = await before.cluster.tokens.add('shop', { databases: 'shop' });
  const withToken = { QUORATE_SERVERS: address, QUORATE_CA: 'ca.crt', QUORATE_TOKEN: token };
  const clients = [shop.start(withToken), shop.start({ QUORATE_SERVERS: address, ...TLS })];
  for (const client of clients) await client.ask('query', ADD);

  await using after = connect({ ...cluster, tls: replaceCertificate(shop) });
  await expect.poll(() => after.query(COUNT), PATIENT).toEqual([{ items: 3 }]);
  for (const client of clients)
    await expect.poll(() => client.ask('query', COUNT), PATIENT).toEqual([{ items: 3 }]);

  await after.cluster.tokens.remove('shop');
  await untilState(clients[0], 'not-ready');
  expect(await shop.script(withToken, COUNT)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('UNAUTHORIZED'),
  });
});

test('under quorate/register, a node reloads its certificate, and a script with the same HTTP port uses it', async () => {
  const shop = new Shop();
  const [variables] = await memberVariables(1);
  const env = { ...variables, ...TLS, QUORATE_HTTP: await freeAddress(), QUORATE_STANDBY: '0' };
  writeFileSync(
    shop.path('app.cjs'),
    `new (require('node:sqlite').DatabaseSync)('app.db').exec('create table if not exists item (name)');
    console.log('opened');
    if (process.argv[2]) require('node:net').createServer().listen(0, '127.0.0.1');`,
  );
  const run = (...args: string[]) =>
    new Program([process.execPath, '--require', REGISTER, 'app.cjs', ...args], {
      cwd: shop.directory,
      env,
    });
  replaceCertificate(shop);
  await run('stay').says('opened');
  await using after = connect({
    servers: [variables.QUORATE_ADDRESS],
    database: 'app.db',
    tls: replaceCertificate(shop),
  });
  await expect.poll(() => after.query(COUNT), PATIENT).toEqual([{ items: 0 }]);
  expect(await run().finish()).toMatchObject({ code: 0, stdout: 'opened\n' });
});
