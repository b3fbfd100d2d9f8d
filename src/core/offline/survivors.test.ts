import { describe, expect, test } from 'vitest';
import type { Member } from '../../common/base/index.ts';
import { newestSurvivor, type Survivor } from './survivors.ts';

function votersWith(...ids: readonly bigint[]): readonly Member[] {
  return ids.map((id) => ({ id, address: `n${id}:1`, role: 'voter' }));
}

/** The directory of a voter in a cluster of five. */
function survivor(id: number, end: string, more: Partial<Survivor> = {}): Survivor {
  const [lastTerm = 0, lastIndex = 0] = end.split(':').map(Number);
  return {
    name: `n${id}`,
    dir: `data/${id}`,
    id: BigInt(id),
    cluster: 'c1',
    lastTerm,
    lastIndex,
    members: votersWith(1n, 2n, 3n, 4n, 5n),
    ok: true,
    isDamaged: false,
    ...more,
  };
}

test('the term of the last entry counts more than its index', () => {
  const [older, newer] = [survivor(1, '3:900'), survivor(2, '4:100')];
  expect(newestSurvivor([older, newer]).name).toBe('n2');
  expect(newestSurvivor([newer, older]).name).toBe('n2');
  const alike = survivor(3, '4:100', { dir: undefined });
  expect(newestSurvivor([alike, newer]).name).toBe('n2');
});

describe('refused, with the reason:', () => {
  test.each<[string, readonly Survivor[], RegExp]>([
    [
      'another host has more',
      [survivor(1, '3:900'), survivor(2, '3:901', { dir: undefined })],
      /n2 has the newest log: run quorate recover on that host/,
    ],
    [
      'a majority is left',
      [survivor(1, '3:900'), survivor(2, '3:901'), survivor(3, '2:1')],
      /3 of 5 voters have survived, which is a majority/,
    ],
    [
      'a majority is left, of which one is told',
      [
        survivor(1, '3:900'),
        survivor(2, '3:901'),
        survivor(3, '2:1', { id: undefined, dir: undefined, members: [] }),
      ],
      /3 of 5 voters have survived.* If one of n3 is not a voter/,
    ],
    [
      'a damaged log, which may be the newest',
      [survivor(1, '3:900'), survivor(2, '0:950', { ok: false, isDamaged: true })],
      /n2 is damaged, but may have the newest log/,
    ],
    ['an empty directory', [survivor(1, '0:0')], /n1 has no log/],
    [
      'two copies of one directory',
      [survivor(1, '3:900'), survivor(1, '3:800', { name: 'copy' })],
      /directories of the same node \(1\)/,
    ],
    [
      'another cluster, by its name',
      [survivor(1, '3:900'), survivor(2, '9:1', { cluster: 'c2' })],
      /different clusters/,
    ],
    [
      'another cluster, by its members',
      [survivor(1, '3:900', { cluster: '' }), survivor(7, '9:1', { members: votersWith(7n, 8n) })],
      /different clusters/,
    ],
  ])('%s', (_name, survivors, reason) => {
    expect(() => newestSurvivor(survivors)).toThrow(reason);
    expect(() => newestSurvivor(survivors)).toThrow(/Nothing was changed/);
  });

  test('a log damaged at its beginning does not count as an empty one', () => {
    const damaged = survivor(1, '0:0', { ok: false, isDamaged: true });
    expect(newestSurvivor([damaged]).name).toBe('n1');
  });

  test('only voters count for a majority', () => {
    const damaged = survivor(3, '3:1', { ok: false });
    expect(newestSurvivor([survivor(1, '3:9'), survivor(2, '3:8'), damaged]).name).toBe('n1');
  });
});
