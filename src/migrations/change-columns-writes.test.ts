import { expect, test } from 'vitest';
import { rows, testEngine } from '../../test/support/engine-pair.ts';
import { SeededRandom } from '../common/base/index.ts';
import { PageStore, SlotArena } from '../core/pages/index.ts';
import { changeColumns } from './change-columns.ts';

const engine = testEngine();
const WRITES = 400;

/** The writes of both releases, as programs and their tools send them; `c` is the column under either name. */
const FORMS: readonly ((c: string, id: number, value: string) => string)[] = [
  (c, id, value) => `insert or ignore into user (id, ${c}) values (${id}, ${value})`,
  (c, id, value) => `replace into user (id, ${c}) values (${id}, ${value})`,
  (c, id, value) =>
    `insert into user (id, ${c}) values (${id}, ${value}) on conflict (id) do update set ${c} = excluded.${c}`,
  (c, id, value) => `update user set ${c} = ${value} where id = ${id}`,
  (c, id, value) => `update user set note = 'x', ${c} = ${value} where id in (${id}, ${id + 1})`,
  (c, id) => `update user set ${c} = ${c} || '!' where id = ${id}`,
  (_, id) => `delete from user where id = ${id}`,
];

test.each([1, 2, 3, 4])(
  'in a rename of three steps, both names of a column have the same value after every write (seed %i)',
  (seed) => {
    const random = new SeededRandom(seed);
    const pick = (below: number): number => Math.floor(random.float() * below);
    const open = () => {
      const connection = engine.open(new PageStore(new SlotArena()));
      connection.pinPolicy = 'head';
      connection.execute('create table user (id integer primary key, full_name text, note text)');
      connection.execute("insert into user (id, full_name) values (1, 'a'), (2, null), (3, 'c')");
      return connection;
    };
    // One table is being changed. The other one has a single column, and shows the expected result.
    const [changed, plain] = [open(), open()];
    const [rename] = changeColumns('0002', 'user.full_name to name text');
    const [add, fill, drop] = (rename.step === 'sql' && rename.formerly) || [];
    if (add?.step !== 'sql' || fill?.step !== 'batch' || drop?.step !== 'sql')
      throw new Error('other steps');
    changed.execute(add.sql);
    changed.execute(fill.run.replace(':after', '0').replace(':upto', '99'));
    for (let i = 0; i < WRITES; i++) {
      const form = FORMS[pick(FORMS.length)];
      const value = pick(5) === 0 ? 'null' : `'v${pick(4)}'`;
      const id = 1 + pick(8);
      const own = pick(2) === 0 ? 'full_name' : 'name';
      const sql = form?.(own, id, value) ?? '';
      changed.execute(sql);
      plain.execute(form?.('full_name', id, value) ?? '');
      const both = rows(changed, 'select id, full_name, name from user order by id');
      const expected = rows(plain, 'select id, full_name, full_name from user order by id');
      expect([i, sql, both]).toEqual([i, sql, expected]);
    }
    changed.execute(drop.sql);
    expect(rows(changed, 'select id, name from user order by id')).toEqual(
      rows(plain, 'select id, full_name from user order by id'),
    );
    changed.close();
    plain.close();
  },
);
