import { must, PAGE_SIZE_BYTES } from '../../../src/common/base/index.ts';
import {
  decodeCommand,
  encodeDelta,
  expandedBytes,
  outlineOf,
} from '../../../src/common/wire/index.ts';
import type { Target } from '../target.ts';
import { decoded, same } from './check.ts';

const OLD = Uint8Array.from({ length: 2 * PAGE_SIZE_BYTES }, (_, i) => Math.imul(i * i, i) >>> 9);
/** The working memory for the largest delta, which a few hundred bytes can describe. */
const WINDOW_BYTES = 4 * 1024 * 1024;

function copyOld(number: number, target: Uint8Array): void {
  target.set(OLD.subarray(number % PAGE_SIZE_BYTES).subarray(0, PAGE_SIZE_BYTES));
}

function imagesOf(bytes: Uint8Array): Uint8Array | undefined {
  const command = decodeCommand(bytes, (_, number, target) => copyOld(number, target));
  return command.kind === 'frames' ? command.images : undefined;
}

/** Deltas of log format 2. Each input is also written into a page, to try the encoder. */
export const deltaTarget: Target = {
  name: 'delta',
  corpus: () =>
    [[1], [2], [1, 2, 300], [7, 70_000, 2 ** 31 - 1]].map((numbers) =>
      must(
        encodeDelta('test.db', numbers, copyOld, (number, target) => {
          copyOld(number, target);
          target.copyWithin(900, 200, 700).fill(number, 3000, 3100);
        }),
      ),
    ),
  memory: (length) => ({ atOnce: WINDOW_BYTES + length, total: 3 * WINDOW_BYTES + 4 * length }),
  run(bytes) {
    same(expandedBytes(bytes) >= 0, true, 'size');
    const outline = decoded(() => outlineOf(bytes));
    const images = decoded(() => imagesOf(bytes));
    if (images !== undefined)
      same(images.length / PAGE_SIZE_BYTES, outline?.pageNumbers.length, 'pages');
    const page = new Uint8Array(PAGE_SIZE_BYTES);
    copyOld(1, page);
    page.set(bytes.subarray(0, 2000), bytes.length % 2000);
    const delta = must(encodeDelta('test.db', [1], copyOld, (_, target) => target.set(page)));
    same(imagesOf(delta), page, 'encoded and applied');
  },
};
