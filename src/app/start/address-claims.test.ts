import { expect, test } from 'vitest';
import {
  encodeExtensionRequest,
  encodeRaftConnect,
  HANDSHAKE,
  HELLO,
} from '../../common/wire/index.ts';
import { introduction } from '../../core/node/index.ts';
import { checkedOptions } from '../option-checks/check-options.ts';
import { listenMsOf, startsAlone } from './address-claims.ts';
import { callerIn } from './caller.ts';

const [address, other] = ['127.0.0.1:9001', '127.0.0.1:9002'];

test.each([
  [{}, true],
  [{ peers: [address] }, true],
  [{ roles: 'manual', id: 1n }, true],
  [{ peers: [address, other] }, false],
  [{ peers: [other] }, false],
  [{ join: [other] }, false],
  [{ join: [address] }, false],
  [{ start: 'wait', id: 2n }, false],
] as const)('whether a node creates a cluster without asking another: %#', (options, expected) => {
  expect(startsAlone(checkedOptions({ dir: 'data', address, ...options }))).toBe(expected);
});

test('only a node of a test on a loopback address does not listen first', () => {
  expect(listenMsOf({ dir: 'data', address }, 'test')).toBe(0);
  expect(listenMsOf({ dir: 'data', address }, undefined)).toBeGreaterThan(1_000);
  expect(listenMsOf({ dir: 'data', address: 'n1:9001' }, 'test')).toBeGreaterThan(1_000);
});

test('Quorate and C dqlite nodes introduce themselves, and clients do not', () => {
  const hello = encodeExtensionRequest(HELLO);
  const who = encodeExtensionRequest({ type: 'who', request: 1, ...introduction(other) });
  expect(callerIn(Buffer.concat([HANDSHAKE, hello, who]))).toBe(other);
  expect(callerIn(encodeRaftConnect(2n, other))).toBe(other);
  expect(callerIn(Buffer.concat([HANDSHAKE, hello]))).toBeUndefined();
  expect(callerIn(Buffer.from('GET / HTTP/1.1\r\nHost: n1\r\n\r\n'))).toBeUndefined();
});
