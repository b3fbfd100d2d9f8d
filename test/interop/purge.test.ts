import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, it, onTestFinished } from 'vitest';
import { freePort, NodeProcess } from '../support/processes/processes.ts';
import {
  Program,
  quorateInProcess,
  startInProcess,
  stopAll,
} from '../support/processes/program.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { buildCNode, interoperabilityRequired } from './peers.ts';

const root = directoryForFile('purge-members');
const MANUAL = { roles: 'manual' } as const;

afterEach(stopAll);

const purgeCommand = (address: string) => ['delete', '-s', address, 'app', '--purge', '--yes'];

async function startWithData(name: string) {
  const node = await startInProcess(join(root, name), MANUAL);
  await node.database('app').execute('create table t (a)');
  await node.cluster.tokens.add('tenant', { databases: 'app' });
  return node;
}

it('a purge is refused beside a C node, before it changes anything', async ({ skip }) => {
  const program = join(root, 'c-node');
  const missing = await buildCNode(program);
  if (missing !== undefined && !interoperabilityRequired) skip(missing);
  mkdirSync(join(root, 'c'));
  const other = NodeProcess.c(program, 2, await freePort(), join(root, 'c'));
  const node = await startWithData('beside-c');
  onTestFinished(async () => void (await other.stop('SIGKILL')));
  await other.start();
  await node.cluster.add(2n, other.address);
  await node.cluster.assign(2n, 'stand-by');
  const { code, stdout, stderr } = await quorateInProcess(purgeCommand(node.address));
  expect({ code, stdout }).toEqual({ code: 1, stdout: '' });
  expect(stderr).toContain(
    `${other.address} runs C dqlite rather than Quorate, so it cannot purge its data directory`,
  );
  expect(await node.cluster.databases('app')).toEqual(['app']);
  expect(await node.cluster.tokens.list()).toHaveLength(1);
});

it('a purge does not end while a spare has an old replica', async () => {
  const node = await startWithData('first');
  const spare = await startInProcess(join(root, 'spare'), { ...MANUAL, join: [node.address] });
  await node.cluster.assign(spare.id, 'stand-by');
  await expect
    .poll(async () => (await spare.status()).databases, { timeout: 60_000 })
    .toContain('app');
  await node.cluster.assign(spare.id, 'spare');
  const purging = Program.quorate(purgeCommand(node.address));
  await purging.says(`quorate cluster assign ${spare.id} stand-by`);
  expect(purging.stdout).toBe('revoked the token tenant\ndeleted app\n');
  await node.cluster.assign(spare.id, 'stand-by');
  expect(await purging.finish()).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('purged'),
  });
});
