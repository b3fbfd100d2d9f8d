import { resolve } from 'node:path';
import { expect, test } from 'vitest';
import { refuseLateVariables, settingsOf } from './settings.ts';

const SERVERS = { QUORATE_SERVERS: 'a:1', QUORATE_STANDBY: '0' };
const NODE = {
  QUORATE_DIR: 'data',
  QUORATE_ADDRESS: 'b:1',
  QUORATE_PEERS: 'b:1',
  QUORATE_STANDBY: '0',
};
const CA = { ...SERVERS, QUORATE_CA: 'testdata/tls/shared.crt' };
const TOKEN = `quorate_${'7'.repeat(16)}_${'7'.repeat(64)}`;

test('lists may have blanks and a final comma, and an empty variable is not set', () => {
  const settings = settingsOf({ ...SERVERS, QUORATE_SERVERS: ' a:1, b:2,\r', QUORATE_DIR: '' });
  expect(settings).toMatchObject({ servers: ['a:1', 'b:2'], node: undefined });
});

test('an embedded node is asked first, and its directory is absolute', () => {
  expect(settingsOf({ ...NODE, QUORATE_PEERS: 'a:1,b:1,c:1' })).toMatchObject({
    servers: ['b:1', 'a:1', 'c:1'],
    node: { dir: resolve('data'), address: 'b:1', peers: ['a:1', 'b:1', 'c:1'] },
    variables: { QUORATE_DIR: resolve('data') },
  });
});

test('no consistency level lets a connection miss its own writes', () => {
  expect(settingsOf({ ...SERVERS, QUORATE_CONSISTENCY: 'local' }).consistency).toBe('session');
});

test('only development needs no QUORATE_STANDBY', () => {
  expect(settingsOf({ NODE_ENV: 'development' }).standby).toBe(false);
  expect(settingsOf({ NODE_ENV: 'development', QUORATE_STANDBY: '1' }).standby).toBe(true);
  expect(settingsOf({ ...SERVERS, QUORATE_STANDBY: '1\r' }).standby).toBe(true);
  expect(settingsOf(SERVERS).standby).toBe(false);
});

test('a node that joins a cluster needs no peers', () => {
  const { servers } = settingsOf({ ...NODE, QUORATE_PEERS: '', QUORATE_JOIN: 'a:1' });
  expect(servers).toEqual(['b:1', 'a:1']);
});

test.for([
  [{ ...NODE, QUORATE_PEERS: '' }, 'set QUORATE_PEERS=b:1'],
  [{ ...SERVERS, QUORATE_STANDBY: '' }, 'QUORATE_STANDBY is not set'],
  [{ QUORATE_SERVERS: 'a:1', NODE_ENV: 'development' }, 'QUORATE_STANDBY is not set'],
  [{}, 'no cluster is configured'],
  [{ ...SERVERS, QUORATE_PEERS: 'a:1' }, 'QUORATE_SERVERS and QUORATE_PEERS are both set'],
  [{ QUORATE_DIR: 'data' }, 'QUORATE_DIR is set, but QUORATE_ADDRESS is not'],
  [{ QUORATE_PEERS: 'a:1' }, 'QUORATE_PEERS is set, but QUORATE_DIR is not'],
  [{ ...NODE, QUORATE_ADDRESS: 'a:1,b:1' }, 'must be one HOST:PORT'],
  [{ QUORATE_SERVERS: 'a:1,b' }, 'QUORATE_SERVERS contains "b"'],
  [{ ...SERVERS, QUORATE_CERT: 'package.json' }, 'TLS needs both'],
  [CA, 'or else QUORATE_CA and QUORATE_TOKEN'],
  [{ ...SERVERS, QUORATE_TOKEN: TOKEN }, 'never sent without TLS'],
  [{ ...NODE, QUORATE_TOKEN: TOKEN }, 'cannot restrict a node in this process'],
  [{ ...CA, QUORATE_TOKEN: TOKEN }, 'QUORATE_STATE_DATABASE must name'],
  [{ ...CA, QUORATE_TOKEN: TOKEN, QUORATE_TOKEN_FILE: 'token' }, 'are both set'],
  [{ ...CA, QUORATE_TOKEN_FILE: TOKEN }, /^QUORATE_TOKEN_FILE takes the name of a file\D*$/],
  [{ ...SERVERS, QUORATE_STATE_DATABASE: '_quorate-tokens' }, 'not a valid name'],
  [{ ...SERVERS, QUORATE_KEY: 'missing.key' }, 'QUORATE_KEY cannot be read'],
  [{ ...SERVERS, QUORATE_CONSISTENCY: 'strong' }, 'must be linearizable, lease or session'],
  [{ ...SERVERS, QUORATE_BACKUP_TO: 'b' }, 'QUORATE_SERVERS and QUORATE_BACKUP_TO are both set'],
  [{ ...NODE, QUORATE_KEEP: '3' }, 'QUORATE_KEEP can only be used with QUORATE_BACKUP_EVERY'],
  [{ ...NODE, QUORATE_ENCRYPT: 'no' }, 'QUORATE_ENCRYPT must be 1 or 0'],
] as const)('%j is refused', ([environment, message]) => {
  expect(() => settingsOf(environment)).toThrow(message);
});

test('a variable that only tunes a node may come too late for a client, but not for a node', () => {
  const setLate = (first: Record<string, string>, late: Record<string, string>) => () =>
    refuseLateVariables(settingsOf(first), { ...first, ...late });
  const memory = { QUORATE_MEMORY: '64MiB' };
  expect(setLate(SERVERS, memory)).not.toThrow();
  expect(setLate(NODE, memory)).toThrow('QUORATE_MEMORY was set after');
  expect(setLate(SERVERS, { QUORATE_BACKUP_TO: 'backups' })).toThrow('QUORATE_BACKUP_TO was set');
});
