import { isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import { expect, test } from 'vitest';
import { replicaAddress } from './replica-address.ts';

const hasIpv6 = Object.values(networkInterfaces())
  .flat()
  .some((each) => each?.address === '::1');

/** Returns the address of a replica whose only member has these IP addresses. */
function addressFor(bind: string | undefined, ips: readonly string[]): Promise<string> {
  const resolve = async () => ips.map((address) => ({ address, family: isIP(address) }));
  return replicaAddress({ join: ['n1:9001'], bind }, () => undefined, resolve);
}

test.runIf(hasIpv6).each([
  [undefined, ['::1', '127.0.0.1'], '[::1]:0'],
  ['[::]:9002', ['::1', '127.0.0.1'], '[::1]:9002'],
  ['0.0.0.0:9002', ['::1', '127.0.0.1'], '127.0.0.1:9002'],
  ['0.0.0.0:9002', ['::1'], '127.0.0.1:9002'],
])('with bind %s and a member at %j, a replica is at %s', async (bind, ips, expected) => {
  expect(await addressFor(bind, ips)).toBe(expected);
});

test('a replica that binds one interface has that address', async () => {
  expect(await addressFor('10.1.2.3:9002', [])).toBe('10.1.2.3:9002');
});
