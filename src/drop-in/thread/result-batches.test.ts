import { expect, test } from 'vitest';
import { ENCODED_BYTES_MAX, ResultBatches } from './result-batches.ts';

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
  const half = new Uint8Array(ENCODED_BYTES_MAX / 2);
  const offered = [half, half, Uint8Array.of(1)];
  expect(offered.map((batch) => handler.takesEncoded?.(batch))).toEqual([true, true, false]);
});
