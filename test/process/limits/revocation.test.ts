import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { connect } from '../../../dist/index.js';
import { EXISTING } from '../../../src/client/admin/tokens.ts';
import { HELLO } from '../../../src/common/wire/index.ts';
import { encodeRequest } from '../../support/batches.ts';
import { run } from '../../support/every-request.ts';
import { startProgram, stopAll } from '../../support/processes/program.ts';
import { RawClient } from '../../support/raw-client.ts';
import { HELLO_WORD } from '../../support/session-harness.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';
import { ENDLESS } from '../../support/wire-client.ts';

const root = directoryForFile('revocation');
const FAILURE = 35;

afterAll(async () => {
  await stopAll();
});

test('a token cannot put off its revocation by keeping all readers busy, however many tokens are in use', async () => {
  const { address } = await startProgram(join(root, '1'), ['--readers', '1']);
  const admin = connect({ servers: [address], database: 'app' });
  const { tokens } = admin.cluster;
  const signIn = async (name: string): Promise<RawClient> => {
    const token = await tokens.add(name, { databases: 'app' });
    const client = await RawClient.connect(address);
    client.send(HELLO_WORD);
    client.send(encodeRequest({ ...HELLO, token }));
    await client.next();
    await client.next();
    return client;
  };
  const others = await Promise.all(Array.from({ length: 200 }, (_, i) => signIn(`other ${i}`)));
  const greedy = await signIn('greedy');
  // The node's own query fails in this database, so that the node remembers its SQL as unfit for the consensus thread.
  greedy.send(encodeRequest(run('app', EXISTING)));
  expect((await greedy.next())?.type).toBe(FAILURE);
  for (let request = 1; request <= 100; request++)
    greedy.send(encodeRequest(run('app', ENDLESS, { request, deadlineMs: 600_000 })));
  await tokens.remove('greedy');
  expect(Buffer.from((await greedy.next())?.body ?? []).toString()).toContain('UNAUTHORIZED');
  expect(others.filter(({ closed }) => closed)).toEqual([]);
  for (const client of others) client.close();
  await admin.close();
}, 60_000);
