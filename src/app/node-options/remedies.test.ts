import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { limitNamed, QuorateError } from '../../common/base/index.ts';
import { FLAG_NAMES } from './flag-names.ts';
import { errorInTermsOf, inTermsOf } from './remedies.ts';

test.each([
  ['start the node with --moved (moved: true), and', 'start the node with QUORATE_MOVED=1, and'],
  ['Start it with --bind 0.0.0.0:9001', 'Start it with QUORATE_BIND=0.0.0.0:9001'],
  ['with --join and the addresses', 'with QUORATE_JOIN and the addresses'],
  ['with --peers n1:9001,n2:9001. Then', 'with QUORATE_PEERS=n1:9001,n2:9001. Then'],
  ["with --join '[::1]:9001'", "with QUORATE_JOIN='[::1]:9001'"],
  ['add --start bootstrap on one node', 'add QUORATE_START=bootstrap on one node'],
  ['with --key-file FILE --encrypt', 'with QUORATE_KEY_FILE=FILE QUORATE_ENCRYPT=1'],
  [
    '--failure-domain N --dqlite-reads linearizable',
    'QUORATE_FAILURE_DOMAIN=N QUORATE_DQLITE_READS=linearizable',
  ],
  [
    'with --s3-endpoint https://storage.example.com, and',
    'with QUORATE_S3_ENDPOINT=https://storage.example.com, and',
  ],
  ['or lower --memory (memoryBytes)', 'or lower QUORATE_MEMORY'],
  ['set the region (--s3-region, AWS_REGION)', 'set the region (QUORATE_S3_REGION, AWS_REGION)'],
  [
    'Pass tls (--cert, --key), or insecure (--insecure) on a network',
    'Pass QUORATE_CERT and QUORATE_KEY, or QUORATE_INSECURE=1 on a network',
  ],
  ["start: 'wait' (--start wait) needs id (--id)", 'QUORATE_START=wait needs QUORATE_ID'],
  [limitNamed('connections'), 'set by QUORATE_CONNECTIONS'],
  [
    'start it: quorate start --dir NEW-DIRECTORY --address n1:9001 --backup-every 1h --bind HOST:PORT',
    'start it: the application with QUORATE_DIR=NEW-DIRECTORY QUORATE_ADDRESS=n1:9001 QUORATE_BACKUP_EVERY=1h QUORATE_BIND=HOST:PORT',
  ],
  [
    'remove it (quorate cluster remove n1:9001 -s n2:9001 --cert C --key K), and use --join',
    'remove it (quorate cluster remove n1:9001 -s n2:9001 --cert C --key K), and use QUORATE_JOIN',
  ],
  [
    'Run "quorate restore --dir /var/lib/a.b --address n1:9001", or set --keep 2',
    'Run "quorate restore --dir /var/lib/a.b --address n1:9001", or set QUORATE_KEEP=2',
  ],
  ['a restore with --at refuses', 'a restore with --at refuses'],
])('with variables, %j names them', (message, expected) => {
  expect(inTermsOf('variables', message)).toBe(expected);
  expect(inTermsOf('flags', message)).toBe(message);
});

test('with startNode, a message names the option of each flag that stands alone', () => {
  expect(inTermsOf('options', 'use --join, or --raft-log-format 1')).toBe(
    'use --join, or --raft-log-format 1. With startNode, use the option join for --join, raftLogFormat for --raft-log-format',
  );
  for (const message of ['with --moved (moved: true)', 'run quorate restore --dir D'])
    expect(inTermsOf('options', message)).toBe(message);
});

test('an error keeps its code, and its stack shows the new message', () => {
  const error = errorInTermsOf('variables', new QuorateError('OPTIONS', 'use --join'));
  expect(error).toMatchObject({ code: 'OPTIONS', message: 'use QUORATE_JOIN' });
  expect((error as Error).stack).not.toContain('--join');
});

/** The lines of code of all modules that a node runs, without their comments. */
function linesOfNodes(): string[] {
  const root = join(import.meta.dirname, '../..');
  return readdirSync(root, { recursive: true, encoding: 'utf8' })
    .filter((file) => /(?<!\.test)\.ts$/.test(file) && !/^cli|node-options/.test(file))
    .flatMap((file) => readFileSync(join(root, file), 'utf8').split('\n'))
    .filter((line) => line.includes('--') && !/^\s*(\*|\/\*|\/\/)/.test(line));
}

test('every message that names a setting does so in the terms of each kind of process', () => {
  const withoutCommands = (text: string) => text.replace(/quorate (?!start)\w.*/, '');
  let checked = 0;
  for (const line of linesOfNodes()) {
    for (const { flag, variable, option } of FLAG_NAMES) {
      const alone = new RegExp(`${flag}(?![\\w-])`);
      if (!alone.test(withoutCommands(line))) continue;
      const forVariables = inTermsOf('variables', line);
      expect(forVariables).toContain(variable);
      expect(withoutCommands(forVariables)).not.toMatch(alone);
      expect(inTermsOf('options', line)).toMatch(new RegExp(`(?<!-)\\b${option}\\b`));
      checked++;
    }
  }
  expect(checked).toBeGreaterThan(100);
});
