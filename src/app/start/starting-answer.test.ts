import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { Connection } from '../../common/base/index.ts';
import { openNetwork, systemClock, TcpNetwork } from '../../common/platform/index.ts';
import { EarlyClients } from '../../core/server/index.ts';
import { answerWhileStarting, askStarting } from './starting-answer.ts';

/** The version word and the header of a Hello: what every client of Quorate begins with. */
const HELLO = Uint8Array.of(1, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 32, 0, 0, 0);
const WORK = [{ task: 'loading', unit: 'bytes', done: 1, total: 2, startedAt: 3 }] as const;

function accept(connection: Connection): void {
  const early = new EarlyClients(systemClock);
  early.accept(connection, (asked) => answerWhileStarting(connection, asked, () => WORK));
}

test('a client that asks for the progress of a start gets an answer; all others are sent away', async () => {
  const network = new TcpNetwork();
  const listener = await network.listen('127.0.0.1:0', (connection) => accept(connection));
  expect(await askStarting(network, systemClock, listener.address, 5_000)).toEqual(WORK);
  const client = await network.dial(listener.address, 5_000);
  const heard: Uint8Array[] = [];
  await new Promise<void>((resolve) => {
    client.start({
      data: (bytes) => void heard.push(bytes),
      close: () => resolve(),
    });
    client.write(HELLO);
  });
  expect(heard).toEqual([]);
  await listener.close();
  expect(await askStarting(network, systemClock, listener.address, 5_000)).toBeUndefined();
});

test('a TLS client that a starting node turns away sees no certificate error', async () => {
  const [cert, key] = ['crt', 'key'].map((kind) =>
    readFileSync(new URL(`../../../testdata/tls/shared.${kind}`, import.meta.url)),
  ) as [Buffer, Buffer];
  const network = openNetwork({ cert, key });
  const listener = await network.listen('127.0.0.1:0', (connection) => accept(connection));
  for (let attempt = 0; attempt < 6; attempt++) {
    const client = await network.dial(listener.address, 5_000);
    const reason = new Promise((close) => {
      client.start({ data: () => undefined, close });
    });
    client.write(HELLO);
    expect(await reason).toBeUndefined();
  }
  await listener.close();
});

test('any other answer is not taken for the progress of a start', async () => {
  const network = new TcpNetwork();
  for (const answer of ['', 'HTTP/1.1 400 Bad Request', '{}', '[{"task":1}]']) {
    const listener = await network.listen('127.0.0.1:0', (connection) => {
      const end = (): void => {
        connection.write(new TextEncoder().encode(answer));
        connection.end();
      };
      connection.start({ data: end, close: () => undefined });
    });
    const work = await askStarting(network, systemClock, listener.address, 5_000);
    expect(work ?? []).toEqual([]);
    await listener.close();
  }
});
