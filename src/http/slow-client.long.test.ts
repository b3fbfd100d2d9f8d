import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { TestPort } from '../../test/support/http/port.ts';

/** More than the system keeps for a client that does not read. */
const BETWEEN_BYTES = 10 * 1024 * 1024;
const BLOB_BYTES = 20_000_000;
const ANSWER_BYTES = (BLOB_BYTES * 4) / 3;
const SQL = `"stmt":{"sql":"select zeroblob(${BLOB_BYTES})"}`;
const MESSAGE_MS = 30_000;

let port: TestPort;

beforeAll(async () => {
  port = await TestPort.open('127.0.0.1:9751');
});

afterAll(() => port.close());

/** A short text message from a client, whose mask changes nothing. */
const frame = (text: string): Buffer =>
  Buffer.concat([Buffer.of(0x81, 0x80 | text.length, 0, 0, 0, 0), Buffer.from(text)]);
const head = (...lines: readonly string[]): string => `${lines.join('\r\n')}\r\n\r\n`;
const body = `{"requests":[{"type":"execute",${SQL}},{"type":"close"}]}`;

const QUESTIONS = {
  HTTP: [head('POST /v2/pipeline HTTP/1.1', 'Host: a', `Content-Length: ${body.length}`), body],
  'a WebSocket': [
    head(
      'GET / HTTP/1.1',
      'Host: a',
      'Connection: Upgrade',
      'Upgrade: websocket',
      'Sec-WebSocket-Version: 13',
      'Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==',
      'Sec-WebSocket-Protocol: hrana2',
    ),
    frame('{"type":"hello"}'),
    frame('{"type":"request","request_id":1,"request":{"type":"open_stream","stream_id":1}}'),
    frame(`{"type":"request","request_id":2,"request":{"type":"execute","stream_id":1,${SQL}}}`),
  ],
} as const;

function ask(question: readonly (string | Buffer)[]): Socket {
  const { hostname, port: number } = new URL(port.url);
  const socket = connect(Number(number), hostname);
  for (const part of question) socket.write(part);
  return socket;
}

describe.each(Object.entries(QUESTIONS))('an answer over %s', (_, question) => {
  test('may take longer than a time limit while its reader reads some of it', async () => {
    const socket = ask(question);
    let all = 0;
    let next = BETWEEN_BYTES;
    let passTime = (): void => undefined;
    for await (const data of socket) {
      all += Buffer.from(data).length;
      if (all >= ANSWER_BYTES) break;
      if (all < next) continue;
      next += BETWEEN_BYTES;
      passTime();
      passTime = port.clock.later(MESSAGE_MS);
    }
    expect(all).toBeGreaterThanOrEqual(ANSWER_BYTES);
  });

  test('is given up if nobody reads it', async () => {
    const socket = ask(question);
    await once(socket, 'readable');
    while (!port.clock.has(MESSAGE_MS)) await new Promise((resolve) => setTimeout(resolve, 10));
    while (port.clock.has(MESSAGE_MS)) {
      const passTime = port.clock.later(MESSAGE_MS);
      await new Promise((resolve) => setTimeout(resolve, 100));
      passTime();
    }
    let all = 0;
    socket
      .on('error', () => undefined)
      .on('data', (data) => {
        all += data.length;
      });
    await once(socket, 'close');
    expect(all).toBeLessThan(ANSWER_BYTES);
  });
});
