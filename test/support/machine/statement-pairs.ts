import { SeededRandom } from '../../../src/common/base/index.ts';
import { HardNames } from '../hard-names.ts';
import { picker } from '../picker.ts';

/**
 * Generates a schema, a migration that is meant to keep older code working, and statements of that older code. All
 * tables draw on the same few column names, so that a new column often has the name of something else.
 */
export interface StatementPairs {
  /** The tables of the older release, with rows. */
  readonly schema: string;
  readonly migration: string;
  /** What the newer release writes into the new column or table. Older code must not destroy it unasked. */
  readonly newData: string;
  /** Query for that data: rows of `owner` (a table), `id` (a row in it) and `value`. */
  readonly readNewData: string;
  /** For each `owner`, the query for the columns that the older release knows. */
  readonly readOldData: readonly (readonly [owner: string, sql: string])[];
  /** Each has its parameters as `?1` and `?2`. Some do not compile in the drawn schema. */
  readonly statements: readonly string[];
}

const OLD_COLUMNS = {
  project: 'id, code, title',
  ticket: 'id, project_id, subject, size',
  total: 'id, size',
} as const;

const NAMES = ['title', 'subject', 'size', 'code', 'double', 'note', 'note'];
const NO_NEW_DATA = { newData: '', readNewData: 'select 1, 1, 1 where 0' };

const STATEMENTS = [
  'select * from project',
  'select * from ticket where size > ?1',
  'select id, subject from ticket order by size desc, id',
  'select title, subject from project join ticket on project.id = project_id',
  'select p.title, t.subject from project p join ticket t on p.id = t.project_id',
  'select t.* from ticket t join project p on p.id = t.project_id where p.title > ?1',
  'select * from project join ticket on project.id = project_id',
  'select t.*, p.code from ticket t join project p on p.id = t.project_id',
  'select p.code, t.* from ticket t join project p on p.id = t.project_id',
  'select * from (select *, -id as opposite from total)',
  'update total set size = ?2 where id = ?1 returning *, -id',
  'select id from project where exists (select 1 from ticket where project_id = project.id and title = ?1)',
  'select id from project p where exists (select * from ticket where project_id = p.id and p.title = ?1)',
  'select id, size * 2 as double from ticket where double > ?1',
  'select size % 2 as note, count(*) from ticket group by note',
  'select id, -size as double from ticket order by double',
  'select count(*) from project natural join total',
  'select count(*) from project join ticket on project.id = project_id join total using (size)',
  'select id, size from total union all select * from total',
  'select subject from board',
  'select title from board',
  'select count(*) from board where size > ?1',
  'select * from busy',
  'select id from large',
  'with own as (select * from project, total) select size from own',
  'insert into total values (?1, ?2)',
  'insert into total (id, size) values (?1, ?2)',
  'insert into project (code, title) values (?1, ?2) returning id',
  'insert into project (id, title) values (?1, ?2) on conflict (id) do update set title = excluded.title',
  'insert or ignore into ticket (project_id, subject) values (?1, ?2)',
  'insert into ticket (project_id, subject, size) values (?1, ?2, ?2)',
  'replace into project (id, code, title) values (?1, ?1, ?2)',
  'insert or replace into total (id, size) values (?1, ?2)',
  'update project set title = ?2 where id = ?1',
  'update project set code = ?2 where id = ?1',
  'update project set id = ?2 where id = ?1',
  'update ticket set size = ?2 where id = ?1',
  'update ticket set subject = replace(subject, 1, ?2) where id = ?1',
  'update ticket set subject = ?2 where id = ?1 and project_id in (select id from project where size > 1)',
  'delete from project where id = ?1',
  'delete from ticket where id = ?1',
  'delete from total where id = ?1',
];

const TRIGGERS = [
  '',
  'replace into total (id, size) values (new.id, new.size)',
  'insert into total (size) values (new.size)',
  'insert into total values (null, new.size)',
  'delete from total where id = new.id',
  'update project set code = new.size + 10 where id = new.project_id',
  'update project set title = 9 where exists (select 1 from total where title = 1)',
];

type Choose = <T>(choices: readonly T[]) => T;
type Change = Omit<StatementPairs, 'schema' | 'readOldData' | 'statements'>;

export function statementPairs(seed: number): StatementPairs {
  const random = new SeededRandom(seed);
  const pick = picker(random);
  const conflict = (): string => pick(['', '', 'on conflict replace']);
  const trigger = pick(TRIGGERS);
  const change = pick([newColumn, newColumn, newColumn, newChild, newChild, newIndex, rebuilt]);
  const schema = `
    create table project (id integer primary key ${conflict()}, code integer unique, title integer);
    create table ticket (id integer primary key, subject integer, size integer,
      project_id integer references project on delete ${pick(['cascade', 'set null'])} on update cascade);
    create table total (id integer primary key ${change === rebuilt ? '' : conflict()}, size integer);
    create view board as select * from project join ticket on project.id = project_id;
    create view busy as select id from project where exists (select 1 from ticket where project_id = project.id and title = 1);
    create view large as select id, size * 2 as double from ticket where double > 2;
    insert into project values (1, 1, 1), (2, 2, 2), (3, 3, 3);
    insert into ticket values (1, 1, 1, 1), (2, 2, 2, 1), (3, 3, 3, 2);
    insert into total values (1, 1), (2, 2), (3, 3);
    ${trigger && `create trigger follow after update on ticket begin ${trigger}; end`}`;
  const { migration, newData, readNewData } = change(pick);
  const names = new HardNames(seed, Object.keys(OLD_COLUMNS), [...new Set(NAMES)]);
  return {
    schema: names.sql(schema),
    migration: names.sql(migration),
    newData: names.sql(newData),
    readNewData: names.sql(readNewData),
    readOldData: Object.entries(OLD_COLUMNS).map(([table, columns]) => {
      return [table, names.sql(`select ${columns} from ${table} order by id`)];
    }),
    statements: STATEMENTS.map((sql) => names.sql(sql)),
  };
}

function newColumn(pick: Choose): Change {
  const [table, known] = pick(Object.entries(OLD_COLUMNS));
  const column = pick(NAMES.filter((name) => !known.includes(name)));
  const isGenerated = pick([false, false, false, false, true]);
  // Each constraint holds for the existing rows, but not for all values that the statements write.
  const source = table === 'project' ? 'title' : 'size';
  const computed = ['(id + 50)', `(${source}) not null`, `(${source}) check (${column} < 8)`];
  const rest = isGenerated ? `as ${pick(computed)}` : pick(['', 'not null default 0']);
  const migration = `alter table ${table} add column ${column} integer ${rest}`;
  if (isGenerated) return { migration, ...NO_NEW_DATA };
  return {
    migration,
    newData: `update ${table} set ${column} = id + 50`,
    readNewData: `select '${table}', id, ${column} > 50 from ${table}`,
  };
}

function newChild(pick: Choose): Change {
  const [table, key] = pick([
    ['project', 'id'],
    ['project', 'code'],
    ['ticket', 'id'],
    ['total', 'id'],
  ]);
  const action = (): string => pick(['no action', 'restrict', 'cascade', 'cascade', 'set null']);
  const parent = key === 'id' ? pick([table, `${table} (id)`]) : `${table} (${key})`;
  return {
    migration: `create table remark (id integer primary key,
      parent integer references ${parent} on delete ${action()} on update ${pick(['no action', 'cascade'])})`,
    newData: `insert into remark select id, ${key} from ${table}`,
    readNewData: `select '${table}', id, parent is not null or (select ${key} is null from ${table} where id = remark.id)
      from remark`,
  };
}

function newIndex(pick: Choose): Change {
  const migration = pick([
    'create index fresh on ticket (subject)',
    'create unique index fresh on ticket (subject)',
    'create unique index fresh on ticket (id, subject)',
    'create unique index fresh on total (size) where size > 0',
    'create unique index fresh on project (abs(title))',
    'alter table ticket add column note as (size + 1); create unique index fresh on ticket (note)',
    'alter table ticket add column note as (size) references total',
    'alter table total add column note integer; create unique index fresh on total (note)',
  ]);
  return { migration, ...NO_NEW_DATA };
}

function rebuilt(pick: Choose): Change {
  const size = pick(['not null', 'not null default 1', 'references project']);
  const migration = `create table kept as select * from total; drop table total;
    create table total (id integer primary key, size integer ${size});
    insert into total select * from kept; drop table kept`;
  return { migration, ...NO_NEW_DATA };
}
