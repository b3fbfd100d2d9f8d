import { generateKeyPairSync, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { afterEach, expect, test } from 'vitest';
import { type Network, utf8 } from '../../base/index.ts';
import { LiveCredentials } from './live-credentials.ts';
import { openNetwork } from './tls.ts';
import type { TlsOptions } from './tls-options.ts';

const file = (name: string): string =>
  readFileSync(new URL(`../../../../testdata/tls/${name}`, import.meta.url), 'utf8');
/** The certificate `name`, with those of `trusted` as its `ca`. */
const tls = (name: string, ...trusted: string[]): TlsOptions => ({
  cert: file(`${name}.crt`),
  key: file(`${name}.key`),
  ca: trusted.map((each) => file(`${each}.crt`)).join('') || undefined,
});
const cleanups: (() => unknown)[] = [];

afterEach(async () => {
  for (const cleanup of cleanups.splice(0)) await cleanup();
});

async function echoServer(credentials: TlsOptions | LiveCredentials): Promise<string> {
  const listener = await openNetwork(credentials).listen('127.0.0.1:0', (connection) => {
    connection.start({ data: () => connection.write(utf8('echo')), close: () => undefined });
    cleanups.push(() => connection.destroy());
  });
  cleanups.push(() => listener.close());
  return listener.address;
}

/** Connects, and returns a function that says whether the connection works. */
async function connect(network: Network, address: string): Promise<() => Promise<boolean>> {
  const connection = await network.dial(address, 10_000).catch(() => undefined);
  let isClosed = connection === undefined;
  let answer = (_works: boolean): void => undefined;
  connection?.start({
    data: () => answer(true),
    close: () => {
      isClosed = true;
      answer(false);
    },
  });
  cleanups.push(() => connection?.destroy());
  return () =>
    new Promise((resolve) => {
      answer = resolve;
      if (isClosed) resolve(false);
      else connection?.write(utf8('?'));
    });
}

const replace = (live: LiveCredentials, options: TlsOptions) => live.replace(live.check(options));

test('a server shows its new certificate, and cuts off only those whom it no longer trusts', async () => {
  const all = ['shared', 'stranger', 'authority'];
  const live = new LiveCredentials(tls('shared', ...all));
  const address = await echoServer(live);
  const clients = ['shared', 'stranger', 'member-1'].map((name) => openNetwork(tls(name, ...all)));
  const open = await Promise.all(clients.map((client) => connect(client, address)));
  const working = (links = open) => Promise.all(links.map((works) => works()));
  replace(live, tls('stranger', ...all));
  expect(await working()).toEqual([true, true, true]);
  expect(await (await connect(openNetwork(tls('stranger')), address))()).toBe(true);
  replace(live, tls('stranger', 'stranger', 'authority'));
  expect(await working()).toEqual([false, true, true]);
  const fresh = await Promise.all(clients.map((client) => connect(client, address)));
  expect(await working(fresh)).toEqual([false, true, true]);
  replace(live, tls('stranger'));
  expect(await working()).toEqual([false, true, false]);
});

test('a client leaves a server that it no longer trusts, and dials with its new certificate', async () => {
  const live = new LiveCredentials(tls('shared'));
  const network = openNetwork(live);
  const works = await connect(network, await echoServer(tls('shared')));
  expect(await works()).toBe(true);
  replace(live, tls('stranger'));
  expect(await works()).toBe(false);
  expect(await (await connect(network, await echoServer(tls('stranger'))))()).toBe(true);
});

test.each([
  [tls('ended'), 'expired at 2020-02-01'],
  [{ ...tls('shared'), key: file('stranger.key') }, 'cannot be used'],
  [{ ...tls('shared'), cert: file('shared.crt').slice(0, 200) }, 'no PEM certificate'],
  [tls('stranger', 'shared'), 'is not trusted by tls.ca'],
])('credentials that would cut the node off are refused: %#', (options, message) => {
  expect(() => new LiveCredentials(tls('shared')).check(options)).toThrow(message);
});

test.each([
  [['renewed-ca-ended', 'renewed-ca'], true],
  [['renewed-ca', 'renewed-ca-ended'], true],
  [['renewed-ca-early', 'renewed-ca'], true],
  [['renewed-ca-ended'], false],
  [['renewed-ca-early'], false],
])(
  'with the CAs %j, a certificate is loaded only if OpenSSL accepts it',
  async (trusted, isValid) => {
    const live = new LiveCredentials(tls('of-renewed-ca', 'renewed-ca'));
    const own = file('of-renewed-ca.crt');
    // A full chain ends with the CA's certificate, but OpenSSL judges by the trusted one.
    for (const appended of ['', file('renewed-ca.crt'), file('renewed-ca-ended.crt')]) {
      const next = { ...tls('of-renewed-ca', ...trusted), cert: own + appended };
      const works = await connect(openNetwork(next), await echoServer(next));
      expect(await works()).toBe(isValid);
      if (isValid)
        expect(live.check(next).validTo).toBe(Date.parse(new X509Certificate(own).validTo));
      else expect(() => live.check(next)).toThrow(/expired at|not valid before/);
    }
  },
);

test('a key of another type than the certificate is not loaded', () => {
  const key = generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' });
  const live = new LiveCredentials(tls('shared'));
  expect(() => live.check({ ...tls('shared'), key })).toThrow('is the key of tls.cert');
});
