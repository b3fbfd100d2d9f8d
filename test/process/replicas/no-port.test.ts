import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { startNode } from '../../../dist/index.js';
import { freeAddress } from '../../support/processes/processes.ts';
import { directoryForTest } from '../../support/temporary-directory.ts';

/** An IP address that is reserved for documentation, so that no host can listen on it. */
const NOT_OF_THIS_HOST = '192.0.2.1:9001';

function tlsOf(name: string) {
  const read = (file: string) =>
    readFileSync(new URL(`../../../testdata/tls/${file}`, import.meta.url));
  return { cert: read(`${name}.crt`), key: read(`${name}.key`), ca: read('authority.crt') };
}

test("a replica that cannot listen, and has only a client's certificate, gets the data", async () => {
  await using member = await startNode({
    dir: directoryForTest('member'),
    address: await freeAddress(),
    tls: tlsOf('node'),
    log: () => undefined,
  });
  await member.database('app').execute('CREATE TABLE t AS SELECT 7 AS v');
  const logged: string[] = [];
  await using replica = await startNode({
    replica: true,
    join: [member.address],
    dir: directoryForTest('replica'),
    address: await freeAddress(),
    bind: NOT_OF_THIS_HOST,
    tls: tlsOf('client-only'),
    log: ({ message }) => void logged.push(message),
  });
  await replica.ready({ local: true });
  expect(replica.database('app').local?.get('SELECT v FROM t')?.v).toBe(7);
  expect(logged).toContainEqual(expect.stringContaining('runs without a port'));
});
