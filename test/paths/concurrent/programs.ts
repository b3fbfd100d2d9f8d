// Generated schemas, and transactions whose later statements depend on the results of earlier ones.
import { type Random, randomBelow } from '../../../src/common/base/index.ts';

export type Argument = string | number | null;

/** How the application takes a statement's result. A number means that it abandons a stream after so many rows. */
export type Reading = 'all' | 'first' | 'row id' | 'later row id' | number;

export interface Operation {
  readonly sql: string;
  readonly args: Argument[];
  readonly reading: Reading;
  /** True if a concurrent transaction may take the write lock for it. */
  readonly needsLock?: boolean;
  /** The AUTOINCREMENT table in which it generates an id, if it does. */
  readonly sequence?: string;
}

interface Table {
  readonly name: string;
  readonly hasTextKey: boolean;
  readonly isAutoincrement: boolean;
}

export interface Schema {
  readonly statements: string[];
  readonly dump: string[];
  readonly tables: Table[];
}

export function pick<T>(random: Random, list: readonly T[]): T {
  return list[randomBelow(random, list.length)];
}

const KEYS = [
  ['integer primary key', ''],
  ['integer primary key autoincrement', ''],
  ['text primary key', ''],
  ['text primary key', 'without rowid'],
] as const;

export function generateSchema(random: Random): Schema {
  const statements = [
    // Each transaction that writes adds a row, whose id gives the order of the commits.
    'create table commits (position integer primary key, name text not null)',
    'create table audit (id integer primary key, what text)',
    'create virtual table words using fts5(body)',
  ];
  const dump = ['select * from audit', 'select rowid, body from words'];
  const tables: Table[] = [];
  for (let i = 0; i < 3; i++) {
    const [key, suffix] = pick(random, KEYS);
    const name = `t${i}`;
    const action = pick(random, ['cascade', 'set null', 'no action deferrable initially deferred']);
    const parent = i > 0 && random.float() < 0.6 ? `references t${i - 1} on delete ${action}` : '';
    const isStrict = suffix === '' && random.float() < 0.3;
    statements.push(
      `create table ${name} (id ${key}, n integer not null default 0 check (n > -20), tag text ${pick(random, ['', 'unique'])},
        parent any ${parent}, doc text default '{}') ${isStrict ? 'strict' : suffix}`,
    );
    if (random.float() < 0.5) statements.push(`create index ${name}_n on ${name} (n)`);
    if (random.float() < 0.3)
      statements.push(`create unique index ${name}_tag on ${name} (quorate_casefold(tag))`);
    if (random.float() < 0.4) {
      statements.push(
        `create trigger ${name}_log after update of n on ${name} begin insert into audit (what) values (new.id || ':' || new.n); end`,
      );
    }
    const hasTextKey = key.startsWith('text');
    const id = hasTextKey ? "'k' || i" : 'i';
    statements.push(
      `insert into ${name} (id, n) with recursive s(i) as (select 1 union all select i + 1 from s where i < 12) select ${id}, i from s`,
    );
    dump.push(`select ${suffix === '' ? 'rowid, ' : ''}* from ${name} order by id`);
    tables.push({ name, hasTextKey, isAutoincrement: key.endsWith('autoincrement') });
  }
  return { statements, dump, tables };
}

let names = 0;

/** Returns the next statement of a transaction. `last` is a number that the application has got from an earlier one. */
export function generateOperation(random: Random, { tables }: Schema, last: number): Operation {
  const at = randomBelow(random, tables.length);
  const { name: t, hasTextKey, isAutoincrement } = tables[at];
  const keyOf = (isText: boolean): Argument => {
    const number = 1 + randomBelow(random, 14);
    return isText ? `k${number}` : number;
  };
  const key = keyOf(hasTextKey);
  const fresh = hasTextKey ? `new${++names}` : null;
  const parent = at > 0 && random.float() < 0.5 ? keyOf(tables[at - 1].hasTextKey) : null;
  const tag =
    random.float() < 0.5 ? null : `${pick(random, ['täg', 'TÄG'])}${randomBelow(random, 6)}`;
  const insert = `insert into ${t} (id, n, tag, parent) values (?, ?, ?, ?)`;
  const of = (sql: string, args: Argument[] = [], reading: Reading = 'all'): Operation => ({
    sql,
    args,
    reading,
  });
  const common = [
    of(`select n from ${t} where id = ?`, [key]),
    of(`update ${t} set n = n + 1 where id = ?`, [key]),
    of(`update ${t} set n = ? where id = ?`, [last + 1, key]),
    of(insert, [fresh, last, tag, parent], pick(random, ['all', 'row id', 'later row id'])),
  ];
  const rare = [
    of(`${insert} returning id, n`, [fresh, last, tag, parent]),
    of(
      `${insert} on conflict (id) do update set n = n + excluded.n`,
      [key, 2, null, null],
      'later row id',
    ),
    of(`insert or replace into ${t} (id, n) values (?, ?)`, [key, last], 'row id'),
    of(`insert or fail into ${t} (id, n) values (?, 1), (?, 2)`, [fresh ?? -++names, key]),
    of(`insert or ignore into ${t} (id, n) values (?, 1)`, [key]),
    of(`insert or rollback into ${t} (id, n) values (?, 1)`, [key]),
    of(`update ${t} set n = n - 25 where n < ?`, [last % 9]),
    of(`update ${t} set n = n + 1 where n % 5 = ? returning n`, [last % 5], 'all'),
    of(
      `update ${t} set doc = json_set(case when n = 7 then 'broken' else doc end, '$.a', n) where n < 9`,
    ),
    of(`delete from ${t} where id = ?`, [key]),
    of(`select count(*), max(id) from ${t}`),
    of(`select n, id from ${t} order by n, id`, [], pick(random, ['first', 1, 3, 100])),
    of(`select n from ${t} where quorate_casefold(tag) = quorate_casefold(?) order by id`, [tag]),
    of(`select n from ${t} where tag like ? order by id`, [`%${last % 6}`]),
    of(`select doc ->> '$.a' from ${t} where id = ?`, [key]),
    of('select last_insert_rowid() > 0'),
    of('insert into audit (what) values (last_insert_rowid())'),
    of(
      'insert into words (body) values (?)',
      [`word${last % 4} and more`],
      pick(random, ['all', 'row id']),
    ),
    of('select count(*) from words where words match ?', [`word${last % 4}`]),
    of(
      'with recursive s(i) as (select 1 union all select i + 1 from s where i < 3000) select sum(i) from s',
    ),
    of(`select name from pragma_table_info('${t}')`),
    of(`select missing from ${t}`),
    of('savepoint inner'),
    of('rollback to inner'),
    of('release inner'),
  ];
  if (random.float() < 0.01)
    return { ...of(`create index ${t}_${++names} on ${t} (parent)`), needsLock: true };
  const operation = pick(random, random.float() < 0.55 ? common : rare);
  const generatesId =
    isAutoincrement && operation.sql.startsWith('insert') && operation.args[0] === null;
  return generatesId ? { ...operation, sequence: t } : operation;
}
