import { expect, test } from 'vitest';
import { FakeCluster } from '../../../test/fakes/fake-cluster.ts';
import { failure } from '../../../test/fakes/obedient-server.ts';

const INSERT = 'insert into t values (?)';
const LARGE = new Uint8Array(2000);
const REFUSED = { code: 'MESSAGE_TOO_LARGE', retryable: false };

function cluster(messageBytes: number | undefined) {
  return new FakeCluster(messageBytes === undefined ? {} : { messageBytes });
}

test('a write too large for a message is refused alone, and nothing of it is sent', async () => {
  const at = cluster(1500);
  const db = at.client.database('d');
  const others = Array.from({ length: 10 }, (_, i) => db.execute(INSERT, [i]));
  const refused = failure(at, db.execute(INSERT, [LARGE]));
  const later = Array.from({ length: 10 }, (_, i) => db.execute(INSERT, [i]));
  expect(await refused).toMatchObject({ ...REFUSED, outcome: 'rolled-back' });
  await at.clock.until(Promise.all([...others, ...later]));
  expect(at.a.statements).toHaveLength(20);
  expect(at.a.connections).toBe(1);
});

test('queries, batches, scripts and describe are also refused if they are too large for a message', async () => {
  const at = cluster(1500);
  const db = at.client.database('d');
  const comment = `/* ${'x'.repeat(2000)} */`;
  const calls = [
    () => db.query('select ?', [LARGE]),
    () => db.batch([[INSERT, [LARGE]]]),
    () => db.executeMultiple(`insert into t values (1); ${comment}`),
    () => db.prepare(`select 1 ${comment}`).describe(),
  ];
  for (const call of calls) expect(await failure(at, call())).toMatchObject(REFUSED);
  expect(at.a.statements).toEqual([]);
});

test('a transaction continues after the refusal', async () => {
  const at = cluster(1500);
  at.a.onRequest = (request, peer) => {
    if (request.type !== 'run') return;
    peer.end(request.request, { inTransaction: request.statements[0]?.sql !== 'commit' });
  };
  const tx = await at.clock.until(at.client.database('d').transaction());
  const error = await failure(at, tx.execute(INSERT, [LARGE]));
  expect(error).toMatchObject({ ...REFUSED, outcome: undefined });
  await at.clock.until(tx.execute(INSERT, [1]));
  await at.clock.until(tx.commit());
});

test('a server that does not report its limit gets every message', async () => {
  const at = cluster(undefined);
  await at.clock.until(at.client.database('d').execute(INSERT, [LARGE]));
  expect(at.a.statements).toEqual([INSERT]);
});
