import { readFileSync } from 'node:fs';
import { afterEach, expect, test, vi } from 'vitest';
import { CommandInput } from '../settings/command-input.ts';
import { connectionOf, connectionOrLocal, TOKEN_CONNECTION_OPTIONS } from './connection-options.ts';
import { commandLine, withTlsOptions } from './terminal/suggested-commands.ts';

const nothing = new CommandInput({});

test('reading commands without --servers use the node that `quorate start` runs; commands that change a cluster must name it', () => {
  expect(connectionOrLocal(nothing).servers).toEqual(['127.0.0.1:9001']);
  expect(() => connectionOf(nothing)).toThrow('--servers is required');
});

test('an empty --servers, from a script with an unset variable, does not mean the node on this host', () => {
  expect(() => connectionOrLocal(new CommandInput({ servers: '' }))).toThrow(
    '--servers is required',
  );
});

const TOKEN = `quorate_${'7'.repeat(16)}_${'7'.repeat(64)}`;
const [cert, key] = ['testdata/tls/shared.crt', 'testdata/tls/shared.key'];
const given = (values: Record<string, string>): CommandInput =>
  new CommandInput(values, [], TOKEN_CONNECTION_OPTIONS);

afterEach(() => void vi.unstubAllEnvs());

test('QUORATE_TOKEN needs --ca, and counts neither beside a certificate nor for commands that need one', () => {
  vi.stubEnv('QUORATE_TOKEN', TOKEN);
  expect(connectionOrLocal(given({ ca: cert })).token).toBe(TOKEN);
  expect(() => connectionOrLocal(given({}))).toThrow('never sent without TLS');
  expect(connectionOrLocal(given({ cert, key })).token).toBeUndefined();
  expect(connectionOrLocal(nothing).token).toBeUndefined();
});

test('a token in place of its file is refused, and not repeated', () => {
  expect(() => connectionOrLocal(given({ ca: cert, 'token-file': TOKEN }))).toThrow(
    /^--token-file takes the name of a file\D*$/,
  );
});

test('a suggested command that takes no token asks for a certificate', () => {
  expect(withTlsOptions('quorate status -s a:1', given({ ca: 'ca', 'token-file': 'token' }))).toBe(
    'quorate status -s a:1 --cert CERT-FILE --key TLS-KEY-FILE --ca ca',
  );
  expect(
    commandLine(given({ servers: 'a:1', ca: 'ca', 'token-file': 'token' }), 'cancel', ['ID']),
  ).toBe('quorate cancel --servers a:1 --cert CERT-FILE --key TLS-KEY-FILE --ca ca ID');
});

test('a key in place of the name of its file is not quoted', () => {
  const failure = (text: string) => () => connectionOrLocal(given({ cert, key: text }));
  expect(failure('7'.repeat(64))).toThrow(/^--key takes the name of a file, not the key\D+$/);
  const pem = readFileSync(key, 'utf8');
  expect(failure(pem)).toThrow('cannot read');
  expect(failure(pem)).not.toThrow(pem.split('\n')[1]);
});
