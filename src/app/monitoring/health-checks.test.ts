import { once } from 'node:events';
import { createServer } from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import { freeAddress, freePort } from '../../../test/support/processes/processes.ts';
import { directoryForFile } from '../../../test/support/temporary-directory.ts';
import { defineMigrations, sqlMigration } from '../../migrations/index.ts';
import { startNode } from '../start-node.ts';
import { healthChecks } from './health-checks.ts';

const dir = directoryForFile('health-checks');
const OWN_TOKEN = 'a-token-of-this-node-and-application';
const FAILING = ['readyz', 'serving', 'available'];
const WITHHELD = '503 not ready; see the log, or send a token for the reason\n';

test('only the log and callers with a token learn why a check fails, on every port', async () => {
  const http = await freeAddress();
  const logged: string[] = [];
  await using node = await startNode({
    dir,
    address: await freeAddress(),
    http: { address: http, tokens: [OWN_TOKEN] },
    threads: false,
    log: ({ message }) => logged.push(message),
  });
  await node.ready();
  const health = healthChecks(node, { tokens: [undefined, '', OWN_TOKEN] });
  const port = await freePort();
  const server = createServer(health.listener).listen(port, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const ways: Record<string, (path: string, init: RequestInit) => Promise<Response>> = {
    node: (path, init) => fetch(`http://${http}/${path}`, init),
    handler: (path, init) => health(new Request(`http://localhost/health/${path}/?a=b/c`, init)),
    listener: (path, init) => fetch(`http://127.0.0.1:${port}/${path}`, init),
  };
  const ask = async (way: string, path: string, token?: string): Promise<string> => {
    const headers: Record<string, string> =
      token === undefined ? {} : { authorization: `Bearer ${token}` };
    const response = await ways[way](path, { headers });
    return `${response.status} ${await response.text()}`;
  };
  for (const way of Object.keys(ways)) {
    for (const path of ['healthz', ...FAILING]) expect(await ask(way, path)).toBe('200 ok\n');
    expect(await ask(way, 'constructor')).toMatch(/^404/);
  }

  const tenant = await node.cluster.tokens.add('tenant', { databases: 'other' });
  const monitoring = await node.cluster.tokens.add('all', { databases: '*', readOnly: true });
  const entries = [sqlMigration('0001_bad', 'insert into secret values (1)', { kind: 'expand' })];
  const { schema } = node.database('app', {
    schema: { migrations: defineMigrations({ entries }) },
  });
  await expect(schema?.ready()).rejects.toMatchObject({ code: 'MIGRATION_FAILED' });
  for (const way of Object.keys(ways)) {
    expect(await ask(way, 'healthz')).toBe('200 ok\n');
    for (const path of FAILING) {
      for (const token of [undefined, '', 'wrong', tenant])
        expect(await ask(way, path, token)).toBe(WITHHELD);
      expect(await ask(way, path, OWN_TOKEN)).toMatch(/^503 app: .*secret/);
    }
  }
  expect(await ask('node', 'readyz', monitoring)).toMatch(/^503 app: .*secret/);
  // One line is from the node's port, and one from the application's.
  expect(logged.filter((line) => /check \/readyz fails: .*secret/.test(line))).toHaveLength(2);

  await node.close();
  expect(await ask('handler', 'serving', OWN_TOKEN)).toBe('503 the node is stopping\n');
});

test('a source that is neither a node nor an opened database is refused', () => {
  const readiness = () => Promise.reject(new Error('never asked'));
  expect(() => healthChecks({ readiness })).toThrow('the database from openDatabase');
});
