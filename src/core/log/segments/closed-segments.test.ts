import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type ClosedSegment, totalBytes } from '../files/file-names.ts';
import { ClosedSegments } from './closed-segments.ts';

test('sizes and searches equal those of a plain list, whatever is added and removed', async () => {
  const step = fc.tuple(fc.constantFrom('push', 'push', 'pop', 'remove'), fc.nat(9), fc.nat(40));
  await fc.assert(
    fc.property(fc.array(step, { size: 'medium' }), (steps) => {
      const segments = new ClosedSegments([]);
      let plain: ClosedSegment[] = [];
      for (const [kind, number, bytes] of steps) {
        const index = (plain[0]?.first ?? 1) - 2 + 3 * number;
        if (kind === 'push') {
          const first = (plain.at(-1)?.last ?? 0) + 1;
          plain.push({ name: String(first), first, last: first + number, sizeBytes: bytes + 1 });
          segments.push(plain[plain.length - 1]);
        } else if (kind === 'pop') expect(segments.pop()).toBe(plain.pop());
        else {
          expect(segments.removeUpTo(index)).toEqual(plain.filter(({ last }) => last <= index));
          plain = plain.filter(({ last }) => last > index);
        }
        expect(segments.bytes(number)).toBe(totalBytes(plain.slice(number)));
        expect(segments.find(index)).toBe(plain.find((s) => s.first <= index && index <= s.last));
        const before = plain.filter(({ last }) => last < index);
        const beyond = before.findLast((_, i) => totalBytes(before.slice(i)) > bytes);
        expect(segments.entriesWithin(index, bytes)).toBe(index - (beyond?.last ?? -Infinity));
      }
    }),
  );
});

test('a question about the log of a database of 256 GiB looks at only a few segments', () => {
  let looks = 0;
  const segment = (i: number): ClosedSegment => ({
    name: String(i),
    first: 10 * i + 1,
    get last() {
      looks++;
      return 10 * i + 10;
    },
    get sizeBytes() {
      looks++;
      return 2 ** 23;
    },
  });
  const segments = new ClosedSegments(Array.from({ length: 2 ** 15 }, (_, i) => segment(i)));
  looks = 0;
  expect(segments.bytes()).toBe(2 ** 38);
  expect(segments.find(200_005)?.name).toBe('20000');
  expect(segments.entriesWithin(200_005, 2 ** 36)).toBe(81_925);
  expect(looks).toBeLessThan(40);
});
