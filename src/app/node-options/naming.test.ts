import { expect, test } from 'vitest';
import { Terms } from '../../common/base/index.ts';
import { checkedOptions } from '../option-checks/check-options.ts';
import { namingFor } from './naming.ts';

test.each([
  {
    configuredBy: 'flags',
    start: 'quorate start --bind 0.0.0.0:9001 --encrypt --key-file',
    option: 'tls (--cert, --key)',
  },
  {
    configuredBy: 'variables',
    start: 'the application with QUORATE_BIND=0.0.0.0:9001 QUORATE_ENCRYPT=1 QUORATE_KEY_FILE',
    option: 'QUORATE_CERT and QUORATE_KEY',
  },
  {
    configuredBy: 'options',
    start:
      'startNode with bind (--bind 0.0.0.0:9001), encrypt (--encrypt), encryptionKey (--key-file)',
    option: 'tls (--cert, --key)',
  },
] as const)(
  'a process with $configuredBy reads the names that it uses',
  ({ configuredBy, start, option }) => {
    const terms = new Terms(namingFor(configuredBy));
    const bind = terms.setting('--bind', '0.0.0.0:9001');
    expect(terms.start([bind, terms.setting('--encrypt'), terms.setting('--key-file')])).toBe(
      start,
    );
    expect(terms.option('tls', '--cert', '--key')).toBe(option);
  },
);

test('a flag that only a later release knows stays as it is', () => {
  expect(new Terms(namingFor('variables')).setting('--later', '1')).toBe('--later 1');
});

test("a user's text that looks like a flag is not renamed", () => {
  const backup = { to: '/srv/--keep/backups', everyMs: 3_600_000 };
  const options = { dir: '/srv/--keep', address: '127.0.0.1:9001', backup };
  expect(() => checkedOptions(options, 'variables')).toThrow('the data directory /srv/--keep,');
});
