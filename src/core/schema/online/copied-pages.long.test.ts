import { expect, test } from 'vitest';
import { OnlineRun } from '../../../../test/support/machine/online-run.ts';
import { seedsOr } from '../../../../test/support/seeds.ts';
import { randomBelow, SeededRandom } from '../../../common/base/index.ts';
import { CopiedPages } from './copied-pages.ts';
import { ALL_ROWS, TableTree } from './table-tree.ts';

/** Rowids of nine bytes make an interior page hold only about 270 children. */
const BASE = 2n ** 60n;

/** Each row fills a leaf. */
function insert(first: number, rows: number, step: number): string {
  return `with recursive n(i) as (select 0 union all select i + 1 from n limit ${rows})
    insert or replace into t select ${BASE} + ${first} + i * ${step}, random() % 1000000, zeroblob(3000) from n`;
}

/** A table, and a mirror of it that gets only the leaves which `CopiedPages` names. */
class Mirror {
  readonly run = new OnlineRun('create table t (id integer primary key, v, pad)', 'select 1', {});
  readonly #pages = new CopiedPages();
  readonly #rows = new Map<bigint, unknown>();
  #from = ALL_ROWS.low;

  constructor() {
    const { store } = this.run;
    const { onCommit } = store;
    store.onCommit = (written) => {
      this.#pages.noteWritten(written);
      onCommit(written);
    };
  }

  /** Copies at most so many leaves, going round, and returns their number. */
  copy(most: number): number {
    let leaves = 0;
    this.run.read((sql) =>
      sql.transaction(() => {
        const stoppedAt = this.#pages.walk(new TableTree(sql, 't'), this.#from, ({ low, high }) => {
          if (leaves === most) return false;
          leaves++;
          for (const id of this.#rows.keys()) if (id >= low && id <= high) this.#rows.delete(id);
          const query =
            'select cast(id as text), cast(v as text) from t where id between ?1 and ?2';
          for (const [id, v] of sql.texts(query, low, high)) this.#rows.set(BigInt(id), v);
          return true;
        });
        this.#from = stoppedAt ?? ALL_ROWS.low;
      }, false),
    );
    return leaves;
  }

  expectEqual(): void {
    for (let pass = 0; pass < 2; pass++) this.copy(Number.POSITIVE_INFINITY);
    const rows = this.run.read((sql) =>
      sql.texts('select cast(id as text), cast(v as text) from t'),
    );
    expect(this.#rows.size).toBe(rows.length);
    expect(rows.filter(([id, v]) => this.#rows.get(BigInt(id)) !== v)).toEqual([]);
  }
}

test('the leaves of a growing table are copied once, although SQLite moves them to other parents', () => {
  const mirror = new Mirror();
  for (let first = 0; first < 1_000; first += 100) {
    mirror.run.write(insert(first, 100, 1));
    expect(mirror.copy(Number.POSITIVE_INFINITY)).toBeLessThan(105);
  }
  mirror.run.write('update t set v = -1 where id % 97 = 0');
  mirror.expectEqual();
});

test.each(seedsOr(3))(
  'no write is missed while the b-tree changes its shape (MI17), seed %i',
  (seed) => {
    const random = new SeededRandom(seed);
    const mirror = new Mirror();
    for (let round = 0; round < 80; round++) {
      const [first, size] = [randomBelow(random, 2_000), 1 + randomBelow(random, 300)];
      const from = `id >= ${BASE} + ${first}`;
      const writes = [
        insert(first, size, 1 + randomBelow(random, 3)),
        insert(first, size, 1),
        `delete from t where ${from} and id < ${BASE} + ${first + size * 4}`,
        `update t set v = v + 1 where id = (select min(id) from t where ${from})`,
        `update t set v = v + 1 where ${from} and id % ${size + 50} = 0`,
      ];
      mirror.run.write(writes[randomBelow(random, writes.length)]);
      if (random.float() < 0.3) mirror.expectEqual();
      else mirror.copy(randomBelow(random, 100));
    }
    mirror.expectEqual();
  },
);
