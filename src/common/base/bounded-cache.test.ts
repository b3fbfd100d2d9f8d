import { expect, test } from 'vitest';
import { seedsOr } from '../../../test/support/seeds.ts';
import { BoundedCache, randomBelow, SeededRandom } from './index.ts';

const CAPACITY = 8;

test.each(seedsOr(3))('it keeps what a list in the order of use keeps, seed %i', (seed) => {
  const random = new SeededRandom(seed);
  const cache = new BoundedCache<number, number>(CAPACITY);
  let list: { key: number; value: number; weight: number }[] = [];
  for (let value = 0; value < 500; value++) {
    const key = randomBelow(random, 10);
    const action = randomBelow(random, 50);
    const known = list.find((each) => each.key === key);
    list = list.filter((each) => each !== known);
    if (action === 0) {
      cache.clear();
      list = [];
    } else if (action < 5) cache.delete(key);
    else if (action < 25) {
      expect(cache.get(key)).toBe(known?.value);
      if (known !== undefined) list.push(known);
    } else {
      const weight = action < 30 ? randomBelow(random, CAPACITY + 3) : 1;
      cache.set(key, value, weight);
      if (weight <= CAPACITY) list.push({ key, value, weight });
      while (list.reduce((sum, each) => sum + each.weight, 0) > CAPACITY) list.shift();
    }
    expect(new Map(cache.entries())).toEqual(new Map(list.map((each) => [each.key, each.value])));
  }
});
