import { expect, test } from 'vitest';
import { freePort } from '../../test/support/processes/processes.ts';
import type { Readiness } from '../common/base/index.ts';
import { HttpPort, type ServedNode } from './http-port.ts';

test('a node that is too busy to answer counts as not ready, and is not asked again meanwhile', async () => {
  const address = `127.0.0.1:${await freePort()}`;
  const port = await HttpPort.open(
    { dir: 'unused', address: '127.0.0.1:9001', http: { address } },
    undefined,
    () => undefined,
    () => Promise.reject(new Error('nothing is measured')),
  );
  let asked = 0;
  const busy = {
    client: { close: async () => undefined },
    readiness: () => {
      asked++;
      return new Promise<Readiness>(() => undefined);
    },
  };
  port?.serve(busy as object as ServedNode);
  const answers = await Promise.all([1, 2, 3].map(() => fetch(`http://${address}/readyz`)));
  expect(answers.map(({ status }) => status)).toEqual([503, 503, 503]);
  expect(await answers[0].text()).toContain('too busy');
  expect(asked).toBe(1);
  expect((await fetch(`http://${address}/healthz`)).status).toBe(200);
  await port?.close();
});
