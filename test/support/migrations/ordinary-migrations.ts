import { randomBelow, SeededRandom } from '../../../src/common/base/index.ts';
import { HardNames } from '../hard-names.ts';
import { picker } from '../picker.ts';

/*
 * Generates a small schema, a release of migrations without a stated kind, and the statements of the release before it. The
 * generator does not say whether the migration is safe: plain SQLite does, by running it after those statements.
 */

export interface OrdinaryMigration {
  readonly first: string;
  /** The migrations of the newer release. None repairs what an earlier one has broken. */
  readonly files: readonly string[];
  /** True if the older release is stopped during the migrations, and starts again afterwards. */
  readonly isRollback: boolean;
  /** Statements that the older release has sent before the migration. It sends others, too, afterwards. */
  readonly reported: readonly string[];
  /** A further file for the newer release, which often fails, on the rows or on the schema. */
  readonly risky: string;
  /** The migration of another branch from the older release. */
  readonly hotFix: string;
  /** Returns the next statement of the older release. */
  draw(): string;
  /** Returns another release, leaving out the changes with these names. Call it once, before `draw`. */
  tangled(without: readonly string[]): TangledRelease;
  /** Returns two branches that redefine the same object, or of which the feature rewrites the rows of the hot-fix's table. */
  overlapping(): Branches;
}

/** The migrations of a feature and of a hot-fix, which often change the same table. */
export interface Branches {
  readonly sql: string;
  readonly hotFix: string;
  /** A statement of the hot-fix's release, which stores `FIXED` in its new column. */
  readonly fixedWrite?: string | undefined;
}

/** One file that makes several changes at once, as a schema tool generates it after a week's work. */
export interface TangledRelease extends Branches {
  /** The table that it changes, as it is written in SQL. */
  readonly table: string;
  /** Its last statement, if that is a rename; otherwise ''. */
  readonly rename: string;
  /** Drops the column that some rebuilds leave out. */
  readonly dropColumn: string;
  /** Inserts a row that has the values `MARKS`, and that no generated statement selects. */
  readonly markedRow: string;
}

export const MARKS = ['marked title', 'marked code'];
/** The value that some hot-fixes write. */
export const FIXED = 'fixed title';

interface Rebuild {
  columns: string[];
  constraints: string[];
  /** Pairs of a column of the new table and the expression that fills it. */
  copied: [string, string][];
  condition: string;
  /** The indexes and triggers to create again. */
  objects: string[];
}

/** These changes of a rebuild move columns, so they are made last. */
const SHIFTING = ['other order', 'dropped column', 'optional column'];
const OWNER = 'foreign key (owner) references person (id)';
const RULES: readonly (readonly string[])[] = [
  [],
  [],
  ['check (qty <> 5)'],
  ['check (owner in (1, 2, 3))'],
  ['check (owner in (1, 2, 3, 4, 5))'],
  [OWNER],
  [`${OWNER} on delete cascade`],
  [`${OWNER} on delete set null`],
];

export function ordinaryMigration(seed: number): OrdinaryMigration {
  const random = new SeededRandom(seed + 7_000_003);
  const chance = (share: number): boolean => random.float() < share;
  const pick = picker(random);
  const hard = new HardNames(seed, ['item', 'part', 'person'], ['title', 'code', 'owner']);
  const key = pick([
    'integer primary key',
    'integer primary key autoincrement',
    'int not null primary key',
  ]);
  const hasOwnIds = key.startsWith('integer');
  const columns = [
    `id ${key}`,
    `title text`,
    'code text',
    'qty integer not null default 1',
    'owner integer',
  ];
  const names = ['id', 'title', 'code', 'qty', 'owner'];
  const rules = pick(RULES);
  const hasUnique = chance(0.4);
  const objects = [
    ...(hasUnique ? [`create unique index by_code on item (code)`] : []),
    `create index by_owner on item (owner)`,
    ...(chance(0.25)
      ? [
          `create trigger logged after update on item begin insert into log values (new.id, new.qty); end`,
        ]
      : []),
  ];
  const hasView = chance(0.25);
  const rows = `insert into item values (1, 'a', 'c1', 1, 1), (2, 'b', 'c2', 2, 2), (3, null, 'c3', 3, 1), (9, 'z', 'c9', 9, 1);
    insert into part (item) values (1), (2); delete from item where id = 9`;
  const first = [
    'create table person (id integer primary key)',
    'insert into person values (1), (2), (3)',
    'create table log (item, qty)',
    `create table item (${[...columns, ...rules].join(', ')})`,
    `create table part (id integer primary key, item integer references item (id) on delete cascade)`,
    ...objects,
    ...(hasView ? [`create view stock as select id, qty from item`] : []),
    // Like a tenant's template, a database may have no rows that would give a migration away.
    ...(chance(0.6) ? [rows] : []),
  ].join(';\n');

  const rebuilds: Record<string, (it: Rebuild) => unknown> = {
    nothing: () => undefined,
    'optional column': (it) =>
      it.columns.splice(pick([2, 5]), 0, pick(['fresh text', "fresh text not null default 'x'"])),
    'required column': (it) => {
      it.columns.push('fresh text not null');
      it.copied.push(['fresh', "'x'"]);
    },
    'filled column': (it) => {
      it.columns.push('fresh text');
      it.copied.push(['fresh', 'title']);
    },
    default: (it) => it.columns.splice(3, 1, 'qty integer not null default 5'),
    'first default': (it) => it.columns.splice(2, 1, "code text default 'c1'"),
    'other rule': (it) => it.constraints.splice(0, 1, ...pick(RULES)),
    'no rule': (it) => it.constraints.splice(0, 1),
    'no default': (it) => it.columns.splice(3, 1, 'qty integer not null'),
    nullable: (it) => it.columns.splice(3, 1, 'qty integer default 1'),
    'not null': (it) => it.columns.splice(2, 1, 'code text not null'),
    'same affinity': (it) => it.columns.splice(2, 1, 'code varchar(20)'),
    'other affinity': (it) =>
      it.columns.splice(3, 1, pick(['qty text not null default 1', 'qty real not null default 1'])),
    collation: (it) => it.columns.splice(1, 1, `title text collate nocase`),
    'other order': (it) => it.columns.splice(1, 2, it.columns[2], it.columns[1]),
    'swapped values': (it) => it.copied.splice(1, 2, ['title', 'code'], ['code', 'title']),
    coalesce: (it) => it.copied.splice(1, 1, ['title', `coalesce(title, 'none')`]),
    'some rows': (it) => Object.assign(it, { condition: 'where qty < 4' }),
    'values left out': (it) => it.copied.splice(1, 1),
    'dropped column': (it) => [it.columns.splice(1, 1), it.copied.splice(1, 1)],
    check: (it) => it.constraints.push('check (qty < 4)'),
    unique: (it) => it.constraints.push('unique (title)'),
    'replacing unique': (it) =>
      it.constraints.push(`unique (title) on conflict ${pick(['replace', 'ignore'])}`),
    'foreign key': (it) =>
      it.constraints.push(
        `foreign key (owner) references person (id) ${pick(['', 'on delete cascade'])}`,
      ),
    'no autoincrement': (it) => it.columns.splice(0, 1, `id ${key.replace(' autoincrement', '')}`),
    autoincrement: (it) => it.columns.splice(0, 1, 'id integer primary key autoincrement'),
    'forgotten objects': (it) => Object.assign(it, { objects: [] }),
  };
  const rebuild = (change: (it: Rebuild) => unknown): string => {
    const copied = names.map((name): [string, string] => [name, name]);
    const it: Rebuild = {
      columns: [...columns],
      constraints: [...rules],
      copied,
      condition: '',
      objects,
    };
    change(it);
    const [into, from] = [0, 1].map((side) => it.copied.map((pair) => pair[side]).join(', '));
    const isAll = it.columns.length === names.length && into === names.join(', ') && from === into;
    return [
      ...(hasView ? ['drop view stock'] : []),
      `create table new_item (${[...it.columns, ...it.constraints].join(', ')})`,
      `insert into new_item ${isAll && chance(0.4) ? 'select *' : `(${into}) select ${from}`} from item ${it.condition}`,
      `drop table item`,
      `alter table new_item rename to item`,
      ...it.objects,
      ...(hasView ? [`create view stock as select id, qty from item`] : []),
    ].join(';\n');
  };
  const extra = `create table extra (id integer primary key, item integer references item (id)`;
  const others: Record<string, () => string> = {
    'add column': () =>
      `alter table item add column added ${pick(['text', "text not null default 'x'", "text check (added <> '')"])}`,
    'add column with check': () =>
      `alter table item add column added default 3 check (added >= qty)`,
    'add generated column': () =>
      `alter table item add column added as (${pick(['qty + 1', `title ->> 'a'`])})`,
    'drop and add column': () =>
      `alter table item drop column title; alter table item add title text`,
    'add check': () => `alter table item add check (qty < 4)`,
    'new table': () =>
      `${extra} ${pick(['', 'on delete cascade'])}); insert into extra values (1, null)`,
    'copy into new table': () =>
      `${extra} on delete cascade, value); insert into extra select id, id, title from item`,
    'count into new table': () =>
      `create table extra (n); insert into extra select count(*) from item`,
    'table from query': () =>
      `create table extra as select id, qty from ${hasView ? 'stock' : 'item'}`,
    'copy through temporary table': () =>
      `create temp table held as select qty from item; create table extra (qty); insert into extra select * from held; drop table held`,
    'copy by trigger': () =>
      `create table extra (n); create trigger fill after insert on extra begin update extra set n = (select sum(qty) from item); end; insert into extra values (0)`,
    index: () => `create index by_qty on item (${pick(['qty', 'lower(code)', `title ->> 'a'`])})`,
    'unique index': () => `create unique index by_title on item (title)`,
    'drop index': () => 'drop index if exists by_owner',
    'drop unique index': () => 'drop index if exists by_code',
    'wider unique index': () =>
      'drop index if exists by_code; alter table item add shop; create unique index by_code on item (shop, code)',
    'column with a known name': () => 'alter table part add column qty',
    update: () => `update item set title = 'many' where qty > 3`,
    fill: () => `alter table item add column added; update item set added = qty * 2`,
    delete: () => `delete from item where qty > 3`,
    insert: () => `insert into person values (null)`,
    trigger: () =>
      `create trigger counted after insert on item begin insert into log values (new.id, 0); end`,
  };
  const renames: Record<string, () => string> = {
    'rename column': () => `alter table item rename column code to sku`,
    'rename table': () => `alter table item rename to renamed`,
  };
  const [rebuilt, other, renamed] = [rebuilds, others, renames].map((all) =>
    pick(Object.keys(all)),
  );
  const category = 'create table category (name text primary key)';
  const added = `alter table item add added text ${pick(['', "default 'x'"])}`;
  // The second file of each pair builds on something that the older release does not know.
  const pairs = [
    [category, rebuild((it) => it.constraints.push('foreign key (title) references category'))],
    [category, "insert into category values ('a')"],
    [category, 'insert into category select distinct title from item'],
    [category, 'alter table category add rank integer not null'],
    [category, 'drop table category'],
    [added, 'create unique index by_added on item (added)'],
    [added, "alter table item add check (added <> '')"],
    [added, 'alter table item drop column added'],
    [others['unique index'](), category],
  ];
  const steps: string[] = [];
  if (chance(0.3)) steps.push(...pick(pairs));
  else if (chance(0.5)) steps.push(others[other]());
  else {
    steps.push(rebuild(rebuilds[rebuilt]));
    // Some rebuilds leave nothing for another operation to use.
    if (rebuilt !== 'dropped column' && chance(0.2)) steps.push(others[other]());
  }
  if (chance(0.2)) steps.push(renames[renamed]());

  const number = (): number => 1 + randomBelow(random, 6);
  let nextId = 100;
  const id = (): string => (hasOwnIds && chance(0.7) ? 'null' : `${nextId++}`);
  const text = (): string => pick(["'a'", "'A'", "'q'", 'null', `'t${number()}'`]);
  const code = (): string => pick([`'c${number()}'`, `'d${nextId++}'`, `'e${nextId++}'`, 'null']);
  const into = `into item (id, title, code, qty, owner) values`;
  const values = (own = id()): string => `(${own}, ${text()}, ${code()}, ${number()}, ${number()})`;
  const plain = [
    () => `insert ${into} ${values()}`,
    () => `insert ${into} ${values(`${number()}`)}`,
    () => `insert into item (id, title) values (${id()}, ${text()})`,
    () => `update item set title = ${text()}, qty = ${number()} where id = ${number()}`,
    () => `update item set code = ${code()} where id = ${number()}`,
    () => `update item set owner = ${number()} where title = 'a'`,
    () => `delete from item where id = ${number()}`,
    () => `insert into part (item) values (${number()})`,
    () => 'insert into person values (null)',
  ];
  // What these do depends on more of the schema than they name.
  const telling = [
    () => `insert into item values ${values()}`,
    () => `insert or replace ${into} ${values(`${number()}`)}`,
    () => `insert or ignore ${into} ${values()}`,
    () => `insert ${into} ${values()} on conflict do nothing`,
    () =>
      `insert ${into} ${values()} on conflict (${hasUnique ? 'code' : 'id'}) do update set qty = excluded.qty`,
    () => `update item set qty = 2 where rowid = ${pick([3, 4])}`,
    () =>
      `update or ${pick(['replace', 'ignore'])} item set title = ${text()} where id = ${number()}`,
    () => `update or ignore item set qty = ${pick(['null', '5'])} where id = ${number()}`,
    () => `delete from person where id = ${number()}`,
    () => 'select * from item order by id',
    () => 'select id from item where exists (select 1 from part where qty > 1) order by id',
  ];
  const reported = [...plain.filter(() => chance(0.5)), ...telling.filter(() => chance(0.05))];
  const risky = [
    'create unique index one_each on part (id % 1)',
    'insert into person values (2), (77)',
    'create table half (x); insert into nowhere values (1)',
    'create index by_item on part (item)',
  ];
  const hotFixes = [
    'create table fix (x); insert into fix values (1)',
    'create index logged_qty on log (qty)',
    'alter table person add nickname text',
    'alter table part add note text',
    'alter table item add note text',
    'create table fix as select count(*) as n from item',
    'create table fix (id, item); insert into fix select * from part',
    'create table if not exists extra (x)',
    'update item set qty = qty + 2',
    'delete from person where id = 2',
    'delete from log',
  ];
  const sameTable = [
    "alter table item add note text default 'n'",
    'create index fixed on item (qty)',
    'create unique index fixed on item (id, qty)',
    'alter table item add check (qty > 0)',
    'create trigger fixed after delete on item begin select 1; end',
    'update item set qty = 1 where qty is null',
    `update item set title = '${FIXED}' where id = 50`,
  ];
  const tangled = (without: readonly string[]): TangledRelease => {
    const hotFix = pick(chance(0.7) ? sameTable : hotFixes);
    const drawn = new Set([0, 1, 2].map(() => pick(Object.keys(rebuilds))));
    const changes = [...drawn].sort((a, b) => SHIFTING.indexOf(a) - SHIFTING.indexOf(b));
    const isRebuilt = chance(0.8);
    // In a rebuild, an index on a missing column in double quotes would be one on a string.
    const dropsTitle = isRebuilt && changes.includes('dropped column');
    const last = [
      ...(isRebuilt && chance(0.7) ? [] : [[other, others[other]()]]),
      ...(chance(0.15) ? [[renamed, renames[renamed]()]] : []),
    ].filter(([name]) => !without.includes(name) && !(name === 'unique index' && dropsTitle));
    const changeAll = (it: Rebuild): void => {
      // A change that is left out still draws its random numbers.
      for (const name of changes) rebuilds[name](without.includes(name) ? structuredClone(it) : it);
      const lacksTitle = it.copied.every(([, value]) => !value.includes('title'));
      if (lacksTitle && seed % 2 === 1 && !without.includes('mentioned column'))
        it.condition = seed % 4 === 1 ? `${it.condition} order by title` : 'where title is title';
    };
    const statements = [...(isRebuilt ? [rebuild(changeAll)] : []), ...last.map(([, sql]) => sql)];
    return {
      sql: hard.sql(statements.join(';\n') || 'select 1'),
      table: hard.sql('item'),
      rename: hard.sql(last.find(([name]) => name === renamed)?.[1] ?? ''),
      hotFix: hard.sql(hotFix),
      dropColumn: hard.sql('alter table item drop column title'),
      markedRow: hard.sql(`insert into item values (50, '${MARKS.join("', '")}', 1, 1)`),
    };
  };
  const overlapping = (): Branches => {
    const old = names.join(', ');
    const [kept, keptColumns] = pick([
      [old, `(${old})`],
      [old, `(${old})`],
      ['id, code, qty, owner', '(id, code, qty, owner)'],
      ['*', ''],
    ]);
    const copy = (verb: string, into: string, from: string): string =>
      `${verb} into ${into} ${keptColumns} select ${kept} from ${from}`;
    const redefinitions = (variant: number): string[] => [
      `drop index by_owner; create ${pick(['', 'unique'])} index by_owner on item (owner, ${['id', 'code'][variant]})`,
      `create index if not exists by_qty on item (qty, ${['id', 'code'][variant]})`,
      `drop view if exists stock; create view stock as select id, qty from item where qty > ${variant}`,
      `drop trigger if exists logged; create trigger logged after update on item begin select ${variant}; end`,
    ];
    if (chance(0.4)) {
      const [ofFix, ofFeature] = [0, pick([0, 1, 1])].map(redefinitions);
      const at = randomBelow(random, ofFix.length);
      return {
        hotFix: hard.sql(ofFix[at]),
        sql: hard.sql(chance(0.8) ? ofFeature[at] : rebuild(rebuilds.nothing)),
      };
    }
    const sql = pick([
      `create table moved (${columns.join(', ')}); ${copy('insert', 'moved', 'item')}; drop view if exists stock; drop table part; drop table item`,
      `create temp table held as select ${kept} from item; delete from item ${pick(['', 'where id > 1'])}; ${copy('insert or ignore', 'item', 'held')}`,
      copy(pick(['replace', 'insert or replace']), 'item', 'item'),
      `${copy('insert', 'item', 'item')} where true on conflict do update set qty = excluded.qty`,
    ]);
    const isNewColumn = chance(0.6);
    return {
      sql: hard.sql(sql),
      hotFix: hard.sql(isNewColumn ? 'alter table item add note text' : pick(sameTable)),
      fixedWrite: isNewColumn ? hard.sql(`update item set note = '${FIXED}'`) : undefined,
    };
  };
  return {
    tangled,
    overlapping,
    risky: hard.sql(risky[seed % risky.length]),
    hotFix: hard.sql(hotFixes[seed % hotFixes.length]),
    first: hard.sql(first),
    files: steps.map((each) => hard.sql(each)),
    isRollback: chance(0.3),
    reported: reported.map((each) => hard.sql(each())),
    draw: () => hard.sql(pick([...plain, ...telling])()),
  };
}
