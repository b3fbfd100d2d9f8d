import { expect, test } from 'vitest';
import {
  BATCH_BYTES_MAX,
  ENCODED_BYTES_MAX,
  ResultBatches,
  transferredBuffers,
} from './result-batches.ts';

const NOTHING = (): void => undefined;

test('only the rows of the latest attempt count', () => {
  const result = new ResultBatches();
  const [failed, repeated] = [result.begin(), result.begin()];
  repeated(['x'], [[1]], NOTHING);
  failed(['x'], [[2]], NOTHING);
  failed.takesEncoded?.(Uint8Array.of(3));
  repeated.takesEncoded?.(Uint8Array.of(4));
  expect(result.batches).toEqual([[[1]], Uint8Array.of(4)]);
});

test('batches beyond the limit are declined', () => {
  const handler = new ResultBatches().begin();
  const batch = new Uint8Array(BATCH_BYTES_MAX);
  for (let bytes = 0; bytes < ENCODED_BYTES_MAX; bytes += batch.length)
    expect(handler.takesEncoded?.(batch)).toBe(true);
  expect(handler.takesEncoded?.(Uint8Array.of(1))).toBe(false);
});

test('a large blob is transferred as it was decoded, and a part of a buffer as a copy', () => {
  const result = new ResultBatches();
  const handler = result.begin();
  const [whole, larger] = [new Uint8Array(300_000), new Uint8Array(300_001)];
  expect(handler.takesEncoded?.(larger)).toBe(false);
  handler(['a', 'b', 'c'], [[whole, larger.subarray(1), Uint8Array.of(1)]], NOTHING);
  const buffers = transferredBuffers(result.batches);
  expect(buffers.map(({ byteLength }) => byteLength)).toEqual([300_000, 300_000]);
  expect(buffers[0]).toBe(whole.buffer);
});
