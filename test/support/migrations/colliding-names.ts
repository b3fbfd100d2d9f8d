import { SeededRandom } from '../../../src/common/base/index.ts';
import { nameIn } from '../../../src/common/sql/index.ts';
import { picker } from '../picker.ts';
import type { Spelling } from './ordinary-schemas.ts';

/*
 * Generates statements in which a rename may let a name refer to something else: a column of another table, an alias, a
 * common table expression or a string. They go with an `ordinarySchema`, and are for callers that may use either name.
 */

export interface CollidingNames {
  /** Creates the table `near`, which may have columns with the old and the new name of the renamed one. */
  readonly sql: string;
  /** Each has its names in backquotes. Many are valid only before the rename, only after it, or never. */
  readonly statements: readonly string[];
}

const STATEMENTS = 24;

/** `table` and `name` are the old or the new ones. `other` is drawn independently, so it may equal `table`. */
const FORMS: readonly ((table: string, name: string, other: string) => string)[] = [
  (table, name) => `select id from near where ref in (select id from ${table} where ${name} = 2)`,
  (table, name) =>
    `delete from near where not exists (select 1 from ${table} s where s.id = ref and ${name} = 2) returning id`,
  (table, name) => `update near set ref = (select ${name} from ${table} order by id) returning ref`,
  (table, name) => `select id from ${table} where id in (select ref from near where ${name} = 2)`,
  (table, name) => `select (select s.${name} from ${table} s order by s.id) as a from near`,
  (table, name) => `select id, org as ${name} from ${table} where ${name} = 2`,
  (table, name) => `select org as ${name}, count(*) as n from ${table} group by ${name}`,
  (table, name) => `select -id as ${name} from ${table} order by ${name} + 0, id`,
  (table, name) => `select -id as ${name} from ${table} order by ${name}`,
  (table, name) => `select id, ${name} as a from ${table}`,
  (table, name) => `select id, ${name} as a from (select * from ${table})`,
  (table, name) => `select ref, ${name} as a from ${table} s join near on s.id = ref`,
  (table, name) => `update ${table} set note = ${name} where id = 2 returning note`,
  (table, name) => `select ref from ${table} join near using (${name})`,
  (table) => `select ref from ${table} natural join near`,
  (table) => `select count(*) as n from near natural join (select * from ${table})`,
  (_, name) => `select id, ${name} as a from near`,
  (table, _, other) => `with ${other} as (select 77 as id) select id from ${table}`,
  (table, _, other) =>
    `select (select max(${other}.id) from ${table}) as a from near as ${other} where ref = 2`,
];

export function collidingNames(seed: number, old: Spelling, renamed: Spelling): CollidingNames {
  const random = new SeededRandom(seed);
  const pick = picker(random);
  const quoted = (name: string): string => `\`${nameIn(name)}\``;
  const tables = [old.table, renamed.table].map(quoted);
  const names = [old.column, renamed.column].map(quoted);
  const columns = ['id', 'ref', ...[...new Set(names)].filter(() => pick([true, true, false]))];
  const rows = [1, 2, 3].map((id) => `(${columns.map(() => id)})`);
  return {
    sql: `create table near (${columns}); insert into near values ${rows};`,
    statements: Array.from({ length: STATEMENTS }, () => {
      return pick(FORMS)(pick(tables), pick(names), pick(tables));
    }),
  };
}

/**
 * Returns the only answer besides a refusal that a caller of an unknown release may get, from those of plain SQLite
 * before and after the rename; undefined = the statement must fail. An answer that is a string is an error.
 */
export function onlyAnswer(before: unknown, after: unknown): unknown {
  const valid = [before, after].filter((answer) => typeof answer !== 'string');
  return new Set(valid.map((answer) => JSON.stringify(answer))).size === 1 ? valid[0] : undefined;
}
