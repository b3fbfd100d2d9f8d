import { expect, test } from 'vitest';
import { checkWithoutCluster } from '../app/files/check-migrations.ts';
import { scratchFailure } from '../host/index.ts';
import { defineMigrations, sqlMigration } from './index.ts';

const OLD = 'id integer primary key, title text not null';
const INDEX = 'create index by_title on post (title)';
const FIRST = `create table person (id integer primary key); create table post (${OLD}); ${INDEX};
  insert into person values (1); insert into post values (1, 'one')`;
const COPY = 'insert into n (id, title) select id, title from post';

function advice(columns: string, { copy = COPY, end = INDEX, options = '' } = {}): string[] {
  const rebuild = `create table n (${columns}) ${options}; ${copy}; drop table post; alter table n rename to post; ${end}`;
  const entries = [FIRST, rebuild].map((sql, i) => sqlMigration(`${i + 1}_a`, sql));
  const found = checkWithoutCluster([defineMigrations({ entries })]);
  expect(found.filter(({ code }) => code === 'T3')).toEqual([]);
  return found.flatMap(({ code, fix }) => (code === 'S6' ? fix : []));
}

test.each([
  [`${OLD}, a int not null -- why\n default 0, b text`, 'a int not null default 0; ADD b text'],
  [
    `${OLD}, "by" int, constraint k foreign key ("by") references person (id) on delete set null`,
    '"by" int constraint k references person (id) on delete set null',
  ],
])('check prints ADD COLUMN for a rebuild to (%s)', (columns, added) => {
  const [text, statements] = advice(columns)[0].split('with: ');
  expect(text).not.toContain('order');
  expect(statements).toBe(`ADD ${added};`.replaceAll('ADD', 'ALTER TABLE "post" ADD COLUMN'));
  expect(scratchFailure(FIRST, statements)).toBeUndefined();
});

test('the advice says if the columns would have another order', () => {
  expect(advice('"id" INTEGER PRIMARY KEY, a, title text not null')[0]).toContain('come last');
});

test.each<Parameters<typeof advice>>([
  [OLD],
  [`${OLD}, a default current_timestamp`],
  [`${OLD}, a unique`],
  [`${OLD}, a as (id + 1) stored`],
  [`${OLD}, a default 1 references person`],
  [`${OLD}, a json default []`],
  [`${OLD}, a, unique (a, title)`],
  [`${OLD}, a, foreign key (id) references person`],
  [`${OLD} default '', a`],
  [`${OLD}, a int`, { options: 'strict' }],
  [`${OLD}, a`, { end: '' }],
  [`${OLD}, a`, { copy: `${COPY} where id > 0` }],
  [`${OLD}, a`, { copy: 'insert into n select id, title, upper(title) from post' }],
])('no advice for a rebuild that ADD COLUMN cannot replace: (%s) %j', (...rebuild) => {
  expect(advice(...rebuild)).toEqual([]);
});
