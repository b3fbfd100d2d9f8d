import { expect, it } from 'vitest';
import { PAGE_SIZE_BYTES, randomBelow, SeededRandom } from '../../common/base/index.ts';
import { createPageCache, PageCache } from './page-cache.ts';

const MIB = 2 ** 20;

function image(fill = 0): Uint8Array {
  return new Uint8Array(new Int32Array(PAGE_SIZE_BYTES / 4).fill(fill).buffer);
}

function read(cache: PageCache, place: number): number | undefined {
  const target = new Uint8Array(PAGE_SIZE_BYTES);
  return cache.read(place, target, 0) ? new Int32Array(target.buffer)[7] : undefined;
}

it('returns the newest page of a file position or nothing, in every cache that shares the memory', () => {
  const random = new SeededRandom(1);
  const buffers = createPageCache(MIB);
  const caches = [new PageCache(buffers), new PageCache(buffers)];
  const last = new Map<number, number>();
  let found = 0;
  for (let step = 1; step < 30_000; step++) {
    const [one, other] = step % 2 === 0 ? caches : caches.toReversed();
    const place = 1 + randomBelow(random, 600);
    if (randomBelow(random, 10) === 0) {
      one.forget(place);
      last.set(place, step);
      expect(read(other, place)).toBeUndefined();
    } else if (!last.has(place)) last.set(place, step);
    const known = read(one, place);
    if (known === undefined) one.keep(place, image(last.get(place)), 0);
    else {
      found++;
      expect(known).toBe(last.get(place));
    }
  }
  expect(found).toBeGreaterThan(5_000);
  const { pages, filled } = caches[0].statistics();
  expect(pages).toBeGreaterThan(200);
  expect(pages).toBeLessThanOrEqual(256);
  expect(filled).toBeGreaterThan(pages);
});

it('keeps frequently read pages while other pages are read once', () => {
  const cache = new PageCache(createPageCache(MIB));
  const look = (place: number) => {
    const known = read(cache, place);
    if (known === undefined) cache.keep(place, image(place), 0);
    return known !== undefined;
  };
  for (let round = 0; round < 3; round++) for (let place = 1; place <= 100; place++) look(place);
  let hits = 0;
  for (let once = 1_000; once < 20_000; once++) {
    look(once);
    if (look(1 + (once % 100))) hits++;
  }
  expect(hits).toBeGreaterThan(18_000);
});
