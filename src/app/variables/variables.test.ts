import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { directoryForTest } from '../../../test/support/temporary-directory.ts';
import { FLAG_NAMES } from '../node-options/flag-names.ts';
import { checkedOptions } from '../option-checks/check-options.ts';
import { clusterSettingsOf, KNOWN_VARIABLES, type ReplicaSettings } from './cluster-variables.ts';
import { unknownVariableWarnings } from './unknown-variables.ts';

const NODE = { QUORATE_DIR: 'data', QUORATE_ADDRESS: '127.0.0.1:9001' };
const CLIENT = { QUORATE_SERVERS: '127.0.0.1:9001' };
const TUNING = {
  QUORATE_MEMORY: '64MiB',
  QUORATE_MOVED: '1',
  QUORATE_RAFT_LOG_FORMAT: '1',
  QUORATE_VOTERS: '5',
  QUORATE_TRANSACTION_IDLE_MS: '9s',
};

test('every flag of quorate start but --threads is a variable', () => {
  const without = FLAG_NAMES.filter(({ variable }) => !KNOWN_VARIABLES.includes(variable));
  expect(without.map(({ flag }) => flag)).toEqual(['--threads']);
  const settings = clusterSettingsOf({ ...NODE, ...TUNING, QUORATE_JOIN: '127.0.0.1:9002' });
  expect(settings.servers).toEqual(['127.0.0.1:9001', '127.0.0.1:9002']);
  expect(settings.node).toMatchObject({
    memoryBytes: 64 * 2 ** 20,
    moved: true,
    raftLogFormat: 1,
    roles: { voters: 5 },
    limits: { transactionIdleMs: 9_000 },
    join: ['127.0.0.1:9002'],
  });
  expect(() => clusterSettingsOf({ ...NODE, QUORATE_MEMORY: 'much' })).toThrow(/^QUORATE_MEMORY /);
});

test('clients and replicas can share the variables that tune the members', () => {
  expect(clusterSettingsOf({ ...CLIENT, ...TUNING }).node).toBeUndefined();
  const { node } = clusterSettingsOf({ ...CLIENT, ...TUNING, QUORATE_REPLICA: '1' });
  expect(checkedOptions(node as ReplicaSettings)).toMatchObject({
    replica: true,
    memoryBytes: 64 * 2 ** 20,
  });
  expect(() => clusterSettingsOf({ ...CLIENT, QUORATE_HTTP: '127.0.0.1:1' })).toThrow('both set');
});

test.each(FLAG_NAMES.filter(({ isFile }) => isFile).map(({ variable }) => variable))(
  'a secret in %s is not printed',
  (variable) => {
    for (const secret of ['7f'.repeat(32), 'c2VjcmV0/c2VjcmV0+c2VjcmV0=', 'c2VjcmV0'.repeat(200)]) {
      const read = () => clusterSettingsOf({ ...NODE, [variable]: secret });
      expect(read).toThrow(`${variable} takes the name of a file`);
      expect(read).not.toThrow(/7f7f|c2VjcmV0/);
    }
  },
);

test.each([
  ['QUORATE_ENCRYPTION_KEY', 'QUORATE_KEY_FILE'],
  ['QUORATE_PEER', 'QUORATE_PEERS'],
  ['QUORATE_MEMORY_BYTES', 'QUORATE_MEMORY'],
  ['QUORATE_BACKUPS_TO', 'QUORATE_BACKUP_TO'],
])('%s gets a warning that names %s', (name, meant) => {
  const [warning, other] = unknownVariableWarnings({ ...NODE, [name]: 'secret' });
  expect(warning).toMatch(new RegExp(`^${name} .* ${meant} `));
  expect([warning.includes('secret'), other]).toEqual([false, undefined]);
});

test('a variable that is named after an option stops a new node, and any node if it asks for a key', () => {
  const [empty, used] = [directoryForTest('empty'), directoryForTest('used')];
  writeFileSync(join(used, 'info.yaml'), '');
  const keyFile = join(empty, 'key');
  writeFileSync(keyFile, '7f'.repeat(32), { mode: 0o600 });
  const read = (dir: string, variables: object) => () =>
    clusterSettingsOf({ ...NODE, QUORATE_DIR: dir, ...variables });
  const key = { QUORATE_ENCRYPTION_KEY: '7f'.repeat(32) };
  for (const dir of [empty, used]) {
    expect(read(dir, key)).toThrow(/^QUORATE_ENCRYPTION_KEY .* set QUORATE_KEY_FILE /);
    expect(read(dir, key)).not.toThrow('7f7f');
  }
  // An entry point may have written the key to the file.
  expect(read(used, { ...key, QUORATE_KEY_FILE: keyFile })).not.toThrow();
  expect(read(empty, { QUORATE_HTTP_TOKENS: 'secret' })).toThrow('QUORATE_HTTP_TOKEN_FILE');
  expect(read(used, { QUORATE_HTTP_TOKENS: 'secret' })).not.toThrow();
  const backupKey = { QUORATE_BACKUP_ENCRYPTION_KEY: '7f'.repeat(32) };
  const backups = { QUORATE_BACKUP_TO: 'backups', QUORATE_BACKUP_EVERY: 'auto' };
  expect(read(used, { ...backupKey, ...backups })).toThrow('QUORATE_BACKUP_KEY_FILE');
  expect(read(used, backupKey)).not.toThrow();
  // A client stores nothing, and a replica makes its own key.
  expect(clusterSettingsOf({ ...CLIENT, ...key }).node).toBeUndefined();
  expect(clusterSettingsOf({ ...CLIENT, ...key, QUORATE_REPLICA: '1' }).node?.replica).toBe(true);
});

test('the variables that Kubernetes sets for a service called quorate get no warning', () => {
  const variables = {
    QUORATE_SERVICE_HOST: '10.0.0.11',
    QUORATE_SERVICE_PORT: '9001',
    QUORATE_HTTP_SERVICE_PORT_METRICS: '8080',
    QUORATE_PORT: 'tcp://10.0.0.11:9001',
    QUORATE_PORT_9001_TCP: 'tcp://10.0.0.11:9001',
    QUORATE_PORT_9001_TCP_PROTO: 'tcp',
    QUORATE_PORT_9001_TCP_ADDR: '10.0.0.11',
  };
  expect(unknownVariableWarnings({ ...NODE, ...variables, QUORATE_FILES: '*.db' })).toEqual([]);
});

test.each(['~', `\${STATE_DIRECTORY}`, "'data'"])(
  'a directory called %s is refused, unless it exists',
  (name) => {
    const root = directoryForTest('unexpanded');
    const path = join(root, name, 'shop');
    const address = NODE.QUORATE_ADDRESS;
    const asData = () => checkedOptions({ address, dir: path });
    const backup = { everyMs: 60_000, to: path };
    const asDestination = () => checkedOptions({ address, dir: join(root, "l'été~1"), backup });
    expect(asData).toThrow('no shell has expanded');
    expect(asDestination).toThrow('no shell has expanded');
    mkdirSync(path, { recursive: true });
    expect([asData().dir, asDestination().backup]).toEqual([path, backup]);
  },
);
