import { expect, test } from 'vitest';
import { TestClock } from '../../../test/fakes/test-clock.ts';
import type { Connection, ConnectionEvents } from '../../common/base/index.ts';
import { EarlyClients } from './early-clients.ts';

const GREETING = [1, 0, 0, 0, 0, 0, 0, 0];
const request = (type: number): number[] => [1, 0, 0, 0, type, 0, 0, 0, ...Array(8).fill(0)];

class FakeConnection implements Connection {
  readonly remoteAddress = '127.0.0.1:1';
  readonly bufferedBytes = 0;
  events: ConnectionEvents | undefined;
  isEnded = false;

  start(events: ConnectionEvents): void {
    this.events = events;
  }
  say(...bytes: number[]): void {
    this.events?.data(Uint8Array.from(bytes));
  }
  write(): void {}
  writeAll(): void {}
  pause(): void {}
  resume(): void {}
  end(): void {
    this.destroy();
  }
  destroy(): void {
    if (this.isEnded) return;
    this.isEnded = true;
    this.events?.close();
  }
}

function open() {
  const clock = new TestClock();
  const early = new EarlyClients(clock);
  const refused: number[][] = [];
  const connect = (): FakeConnection => {
    const connection = new FakeConnection();
    early.accept(connection, (bytes) => {
      refused.push([...bytes]);
      connection.end();
    });
    return connection;
  };
  const serve = (): [Connection, number[]][] => {
    const served: [Connection, number[]][] = [];
    early.serve((connection, received) => served.push([connection, [...received]]));
    return served;
  };
  return { clock, refused, connect, serve };
}

test('clients of dqlite wait, and their data is kept, in whatever pieces it arrives', async () => {
  const { clock, connect, serve } = open();
  const whole = connect();
  whole.say(...GREETING, ...request(0));
  const pieces = connect();
  const said = [...GREETING, ...request(3), 9, 9];
  for (const byte of said) pieces.say(byte);
  const gone = connect();
  gone.say(...GREETING, ...request(1));
  gone.destroy();
  await clock.advance(900);
  expect(serve()).toEqual([
    [whole, [...GREETING, ...request(0)]],
    [pieces, said],
  ]);
  // The connections belong to the server now.
  await clock.advance(60_000);
  expect([whole.isEnded, pieces.isEnded]).toEqual([false, false]);
  expect(serve()).toEqual([]);
});

test('others are sent away: members, clients of the extension, and clients with other requests', () => {
  const { refused, connect, serve } = open();
  const texts = [[...GREETING, ...request(11)], [...GREETING, ...request(32)], [7, 0, 0, 0], [71]];
  for (const text of texts) {
    const connection = connect();
    connection.say(...text);
    expect(connection.isEnded).toBe(true);
  }
  expect(refused).toEqual(texts);
  expect(serve()).toEqual([]);
});

test('the number of waiting clients, their data and their time are limited', async () => {
  const { clock, refused, connect, serve } = open();
  const silent = connect();
  silent.say(...GREETING);
  await clock.advance(1_000);
  expect(silent.isEnded).toBe(true);
  const patient = connect();
  patient.say(...GREETING, ...request(0));
  await clock.advance(3_000);
  expect(patient.isEnded).toBe(true);
  const talker = connect();
  talker.say(...GREETING, ...request(0));
  talker.say(...Array(65_536).fill(0));
  expect(talker.isEnded).toBe(true);
  const crowd = Array.from({ length: 257 }, connect);
  for (const each of crowd) each.say(...GREETING, ...request(0));
  expect(crowd.filter(({ isEnded }) => isEnded)).toEqual([crowd[256]]);
  expect(refused).toHaveLength(2);
  expect(serve()).toHaveLength(256);
});
