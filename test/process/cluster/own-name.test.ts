import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { afterAll, expect, test } from 'vitest';
import { freePort } from '../../support/processes/processes.ts';
import { PROGRAM, Program } from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

const root = directoryForFile('own-name');
const record = join(root, 'record');
const resolver = join(root, 'resolver.cjs');

// A resolver that asks no server. Every name leads to 127.0.0.1, but only while the file `record` exists.
writeFileSync(
  resolver,
  `require('node:dns').lookup = (host, options, done = options) => {
    if (!require('node:fs').existsSync(${JSON.stringify(record)})) {
      return process.nextTick(done, Object.assign(new Error('unknown name'), { code: 'ENOTFOUND' }));
    }
    process.nextTick(done, null, ...(options.all ? [[{ address: '127.0.0.1', family: 4 }]] : ['127.0.0.1', 4]));
  };`,
);

afterAll(async () => {
  await Program.killAll();
});

test('a node waits for its own name, can be stopped meanwhile, and says that the name leads to loopback', async () => {
  const [own, other] = [`n1:${await freePort()}`, `n2:${await freePort()}`];
  const place = ['--dir', join(root, 'data'), '--address', own, '--peers', `${own},${other}`];
  // Without threads, all lookups go through the resolver above.
  const command = [PROGRAM, 'start', ...place, '--insecure', '--threads', 'off'];
  const startWaiting = async (): Promise<Program> => {
    const program = new Program([process.execPath, '--require', resolver, ...command]);
    await program.says("waiting for this node's own name: n1 does not resolve");
    return program;
  };
  expect(await (await startWaiting()).stop()).toMatchObject({ code: 0 });
  const program = await startWaiting();
  writeFileSync(record, '');
  await program.says('nodes on other hosts cannot reach this node');
  await program.says(`waiting for a cluster: no answer from ${other}`);
});
