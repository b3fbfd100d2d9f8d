import { expect, it } from 'vitest';
import { EnginePair } from '../../../../test/support/engine-pair.ts';
import { picker } from '../../../../test/support/picker.ts';
import { seedsOr } from '../../../../test/support/seeds.ts';
import { SeededRandom } from '../../../common/base/index.ts';
import { ACTION, InternalSql } from '../../engine/index.ts';
import { readForeignKeys } from './catalog.ts';

const ALL_KEYS = `select json_object('child', lower(s.name), 'parent', lower(f."table"), 'writtenParent', f."table",
    'from', json_group_array(lower(f.[from]) order by f.seq),
    'to', json_group_array(lower(ifnull(f.[to], p.name)) order by f.seq) filter (where ifnull(f.[to], p.name) not null),
    'onUpdate', f.on_update, 'onDelete', f.on_delete)
  from sqlite_schema s join pragma_foreign_key_list(s.name) f left join pragma_table_info(f."table") p on p.pk = f.seq + 1
  where s.type = 'table' group by s.rowid, f.id`;

it('remembered foreign keys are those that SQLite reports, while tables change', () => {
  const pair = new EnginePair();
  const sql = new InternalSql(pair.writer);
  let keys = 0;
  for (const seed of seedsOr(300)) {
    const pick = picker(new SeededRandom(seed));
    const [table, parent] = [pick(['t', 'U', 'v']), pick(['T', 'u', 'v', 'missing'])];
    const primary = pick(['a', 'B, a', 'a, b']);
    const key = pick([`(a) references ${parent}`, `(b, A) REFERENCES ${parent}`]);
    const action = pick(['', 'on delete cascade', 'on update set null']);
    const [, column] = sql.texts`select '', name from pragma_table_info(${table})`.at(0) ?? [];
    const drop = `drop table if exists ${table}`;
    const create = `${drop}; create table ${table} (a, b, primary key (${primary}), foreign key ${key} ${action})`;
    const changes = [
      `alter table ${table} rename ${column} to c${seed}`,
      `alter table ${table} add d${seed} references ${parent} (B)`,
      `alter table ${table} rename to w; drop table w`,
      create,
    ];
    pair.write(`pragma foreign_keys = off; ${column === undefined ? create : pick(changes)}`);
    const expected = sql.texts(ALL_KEYS).map(([json]) => JSON.parse(json));
    expect(readForeignKeys(sql), `seed ${seed}`).toEqual(expected);
    keys += expected.length;
  }
  expect(keys).toBeGreaterThan(0);
});

it('asks SQLite only about the tables that have changed', () => {
  const pair = new EnginePair();
  const sql = new InternalSql(pair.writer);
  const pragmas = Array.from({ length: 20 }, (_, i) => {
    pair.write(`create table t${i} (id integer primary key, parent references t0)`);
    let count = 0;
    pair.writer.onAccess = ({ action }) => action === ACTION.PRAGMA && count++;
    expect(readForeignKeys(sql)).toHaveLength(i + 1);
    pair.writer.onAccess = undefined;
    return count;
  });
  expect(pragmas).toEqual([2, ...Array(19).fill(1)]);
});
