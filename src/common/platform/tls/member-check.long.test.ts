import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { Credentials } from './credentials.ts';
import { checkAsMember } from './member-check.ts';
import { openNetwork } from './tls.ts';
import type { TlsOptions } from './tls-options.ts';

const file = (name: string): string =>
  readFileSync(new URL(`../../../../testdata/tls/${name}`, import.meta.url), 'utf8');

/** 'a' is the certificate a with the authority as its CA, and 'a b c' the one that trusts b and c instead. */
function tls(names: string): TlsOptions {
  const [own, ...trusted] = names.split(' ');
  const ca = (trusted.length > 0 ? trusted : ['authority']).map((name) => file(`${name}.crt`));
  return { cert: file(`${own}.crt`), key: file(`${own}.key`), ca: ca.join('') };
}

function check(
  current: string,
  next: string,
  peers: readonly string[],
  host = '127.0.0.1',
): Promise<void> {
  const [before, after] = [current, next].map((names) => new Credentials(tls(names)));
  return checkAsMember(before, after, `${host}:1`, peers);
}

async function peerWith(names: string): Promise<string> {
  const listener = await openNetwork(tls(names)).listen('127.0.0.1:0', (each) => each.end());
  onTestFinished(() => listener.close());
  return listener.address;
}

test.each([
  ['node', 'server-only', 'serverAuth and clientAuth'],
  ['node', 'client-only', 'serverAuth and clientAuth'],
  ['node', 'elsewhere', 'add 127.0.0.1 to its subject alternative names'],
])('a member with %s refuses %s, but a lone node takes it', async (current, next, why) => {
  await expect(check(current, next, [await peerWith(current)])).rejects.toThrow(why);
  await check(current, next, []);
});

test.each([
  ['the same names', 'node', 'node'],
  ['the shared name', 'member-1', 'member-2'],
  ['another shared name', 'member-1', 'elsewhere'],
  ['its own name in place of the shared one', 'member-1', 'node'],
  ['the move to a CA', 'shared shared authority', 'member-1 shared authority'],
  ['step 2 of a rotation', 'shared shared stranger', 'stranger shared stranger'],
  ['a replacement on all nodes at once', 'shared shared', 'stranger stranger'],
  ['a certificate that cannot sign', 'shared shared limited', 'limited shared limited'],
  ['the successor of an expired certificate', 'ended ended', 'shared shared'],
  ['a fault that the current one has too', 'server-only', 'server-only'],
])('a member accepts %s', async (_what, current, next) => {
  await check(current, next, [await peerWith(current)]);
});

test('a replica takes a certificate without its name, but none that a client cannot use', async () => {
  const asReplica = (next: string) =>
    checkAsMember(new Credentials(tls('node')), new Credentials(tls(next)), undefined, ['n1:1']);
  await asReplica('elsewhere');
  await expect(asReplica('server-only')).rejects.toThrow('clientAuth');
});

test('a member refuses a certificate whose only DNS name cannot be shared', async () => {
  const peers = [await peerWith('member-1')];
  await expect(check('member-1', 'node', peers, 'two.example')).rejects.toThrow('add two.example');
});

test('a member may drop its own name once its peers share the remaining one', async () => {
  await check('member-2', 'member-1', [await peerWith('member-1')], 'two.example');
});

test('an ordinary renewal contacts no peer, so that a silent one cannot delay it', async () => {
  let connections = 0;
  const peer = await openNetwork(undefined).listen('127.0.0.1:0', (each) => {
    connections++;
    each.end();
  });
  onTestFinished(() => peer.close());
  await check('node', 'node', [peer.address]);
  expect(connections).toBe(0);
});

test('a self-signed certificate that was renewed with its old key is refused with a remedy that works', async () => {
  const peers = [await peerWith('shared shared')];
  await expect(check('shared shared same-key', 'same-key shared same-key', peers)).rejects.toThrow(
    /self.signed certificate.*a new key and another subject$/,
  );
  await check('shared shared stranger', 'stranger shared stranger', peers);
});

test("any other failed handshake is reported with OpenSSL's reason alone", async () => {
  const peers = [await peerWith('shared shared')];
  await expect(check('shared shared', 'ended ended', peers)).rejects.toThrow(/has expired\)$/);
});
