import { expect, test } from 'vitest';
import type { Value } from '../../common/base/index.ts';
import { ResultBatches } from './result-batches.ts';
import { ResultLimit } from './result-limit.ts';

const MIB = 2 ** 20;
const BLOB = new Uint8Array(MIB);
const NOTHING = (): void => undefined;

/** Each attempt gets as many rows as its number says. */
function read(limit: ResultLimit, value: Value, attempts: readonly number[]): Promise<void> {
  return limit.run(undefined, async ({ overflow, signal }) => {
    for (const count of attempts) {
      const handler = overflow.begin();
      for (let row = 0; row < count; row++) expect(handler(['x'], [[value]], NOTHING)).toBe(false);
    }
    signal.throwIfAborted();
  });
}

test.for([
  ['blobs', BLOB],
  ['strings', 'x'.repeat(MIB)],
] as const)(
  'a result of %s is refused beyond the limit, and later ones are not',
  async ([, value]) => {
    const limit = new ResultLimit(() => 32 * MIB);
    await expect(read(limit, value, [33])).rejects.toMatchObject({ code: 'RESULT_TOO_LARGE' });
    await read(limit, value, [32]);
  },
);

test('the rows of an attempt that has failed do not count', () =>
  read(new ResultLimit(() => 32 * MIB), BLOB, [30, 30]));

test('batches that stay encoded count too', async () => {
  const batches = new ResultBatches();
  const reading = new ResultLimit(() => 16 * MIB).run(batches, async ({ overflow, signal }) => {
    const handler = overflow.begin();
    expect(handler.takesEncoded?.(new Uint8Array(16 * MIB))).toBe(true);
    expect(handler(['x'], [[BLOB]], NOTHING)).toBe(true);
    signal.throwIfAborted();
  });
  await expect(reading).rejects.toMatchObject({ code: 'RESULT_TOO_LARGE' });
});
