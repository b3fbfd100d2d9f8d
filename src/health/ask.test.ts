import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../app/index.ts';
import { openNetwork } from '../common/platform/index.ts';
import { askNode } from './ask.ts';
import { assessCluster } from './health.ts';

function pair(name: string): { cert: string; key: string } {
  const read = (kind: string): string =>
    readFileSync(new URL(`../../testdata/tls/${name}.${kind}`, import.meta.url), 'utf8');
  return { cert: read('crt'), key: read('key') };
}

test.each([
  ['shared', 'ended', 'expired'],
  ['shared', 'early', 'not-yet-valid'],
  ['shared', 'stranger', undefined],
])(
  'a client with the certificate %s, at a node with %s: the fault is %s',
  async (own, its, fault) => {
    const listener = await openNetwork(pair(its)).listen('127.0.0.1:0', () => undefined);
    onTestFinished(() => listener.close());
    const tls = { ...pair(own), ca: pair(own).cert + pair('ended').cert + pair('early').cert };
    const client = connect({ servers: [listener.address], database: 'app', tls });
    onTestFinished(() => client.close());
    const reply = await askNode(client.cluster, listener.address, 60_000);
    expect(reply).toMatchObject({ kind: 'refused', fault });
  },
);

test.each([
  ["the caller's", 'shared', 'early'],
  ["the node's", 'early', 'shared'],
])('the advice names the clock if a certificate is too new for %s', async (_whose, own, its) => {
  const ca = pair(own).cert + pair(its).cert;
  const listener = await openNetwork({ ...pair(its), ca }).listen('127.0.0.1:0', () => undefined);
  onTestFinished(() => listener.close());
  const { address } = listener;
  const client = connect({ servers: [address], database: 'app', tls: { ...pair(own), ca } });
  onTestFinished(() => client.close());
  // The third connection that a node closes counts as a refusal.
  for (let i = 0; i < 4; i++) {
    const answers = new Map([[address, await askNode(client.cluster, address, 60_000)]]);
    const { members } = assessCluster({ members: [{ id: 1n, address, role: 'voter' }], answers });
    expect(members[0].problem).toContain('the clock');
    expect(members[0].problem).not.toMatch(/different|replace/);
  }
});
