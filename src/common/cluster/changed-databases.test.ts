import { expect, test } from 'vitest';
import { randomBelow, SeededRandom } from '../base/interfaces/random.ts';
import { ChangedDatabases } from './changed-databases.ts';

test('names exactly the changed databases, or says that it has forgotten them (TOLD)', () => {
  const random = new SeededRandom(1);
  const changed = new ChangedDatabases(8);
  const log: string[] = [];
  while (log.length < 500) {
    const name = `db${randomBelow(random, 20)}`;
    const index = log.push(name);
    changed.record([name], index);
    expect(changed.after(index - 1)).toEqual([name]);
    const after = Math.max(0, index - randomBelow(random, 12));
    const names = [...new Set(log.slice(after))].sort();
    expect(changed.after(after)?.sort()).toBeOneOf([names, undefined]);
    for (const each of names) expect(changed.lastChange(each)).toBeGreaterThan(after);
  }
  expect(changed.after(0)).toBeUndefined();
});
