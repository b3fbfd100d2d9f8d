import { describe, expect, test } from 'vitest';
import { formatAddress, parseAddress, sameAddress } from './address.ts';

describe('addresses', () => {
  test.each([
    ['127.0.0.1:9000', '127.0.0.1', 9000],
    ['localhost:1', 'localhost', 1],
    ['node-1.example:65535', 'node-1.example', 65_535],
    ['[::1]:80', '::1', 80],
    ['[fe80::1%eth0]:80', 'fe80::1%eth0', 80],
  ])('%s', (address, host, port) => {
    expect(parseAddress(address)).toEqual({ host, port });
    expect(formatAddress(host, port)).toBe(address);
  });

  test.each(['', ':1', 'a', 'a:', 'a:65536', 'a:b', '::1:80', '[::1]', 'a b:1', 'http://a:1'])(
    'refuses "%s"',
    (address) => {
      expect(() => parseAddress(address)).toThrow(expect.objectContaining({ code: 'BAD_ADDRESS' }));
    },
  );

  test('capital letters do not make a different host', () => {
    expect(sameAddress('N1.Example:9001', 'n1.example:9001')).toBe(true);
    expect(sameAddress('n1:9001', 'n1:9002')).toBe(false);
    expect(sameAddress('n1:9001', 'n2:9001')).toBe(false);
  });

  test('IPv4 inside IPv6 is shown as IPv4', () => {
    expect(formatAddress('::ffff:10.0.0.1', 7)).toBe('10.0.0.1:7');
  });
});
