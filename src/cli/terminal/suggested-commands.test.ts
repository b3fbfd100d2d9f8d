import { expect, test } from 'vitest';
import { tlsPlaceholders, withTlsFlags } from '../../common/base/index.ts';
import { CommandInput } from '../../settings/index.ts';
import { withTlsOptions } from './suggested-commands.ts';

const input = new CommandInput({ cert: 'my cluster.crt', key: 'c.key' });
const TLS = "--cert 'my cluster.crt' --key c.key";

test.each([
  ['run "quorate cancel 3k-17 -s n1:9001@".'],
  ['(quorate cluster remove 3 -s n1:9001,n2:9001@), and then quorate status -s n1:9001@.'],
  ['(quorate cluster remove n3:9001 -s OTHER-MEMBER@), and'],
  ["quorate restore -s '[::1]:9001'@ --only app backups"],
  ['quorate recover DIRECTORY, or quorate migrate up -s n1:9001 -d app --cert c.crt'],
])('the certificate options go where the @ is: %s', (marked) => {
  const message = marked.replaceAll('@', '');
  expect(withTlsOptions(message, input)).toBe(marked.replaceAll('@', ` ${TLS}`));
  expect(withTlsOptions(message, new CommandInput({}))).toBe(message);
  for (const tls of [{}, { ca: '' }]) {
    const ofNode = withTlsFlags(message, tlsPlaceholders(tls));
    expect(withTlsOptions(ofNode, input)).toBe(marked.replaceAll('@', ` ${TLS}`));
  }
});
