import sqliteAsItIs from '@sqlite.org/sqlite-wasm';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { targetAt } from '../../../test/support/migrations/deployments.ts';
import { picker } from '../../../test/support/picker.ts';
import { seedsOr } from '../../../test/support/seeds.ts';
import { LARGE_TEXT } from '../../../test/support/settings/large-text.ts';
import { seedGroups } from '../../../test/support/settings/seed-groups.ts';
import { SeededCluster } from '../../../test/support/settings/seeded-cluster.ts';
import { SeededRandom } from '../../common/base/index.ts';
import { defineMigrations, sqlMigration } from '../../migrations/index.ts';
import { checkWithoutCluster } from './check-migrations.ts';

/* Plain SQLite shows whether a generated migration changes what searches find, or which rows a table accepts. */

const library = await sqliteAsItIs();
library.config.warn = () => undefined;

const WORDS = ['leek', 'plum', 'toast', 'starter', 'dessert'];
const FOUND = `select group_concat(hit order by hit) from (select id as hit from leeks union all ${WORDS.map(
  (word) =>
    `select '${word} ' || id from recipe where rowid in (select rowid from search('${word}'))`,
).join(' union all ')})`;
const ROWS = `insert into recipe (id, title, course) values ('a', 'toast', 'snack'), ('b', 'leek soup', 'starter'),
  ('c', 'plum tart ' || ${LARGE_TEXT}, 'dessert'), ('d', 'leek pie', 'draft');`;

/** The rules that people add by hand, each with a statement whose outcome depends on it alone. */
const RULES = {
  'COLLATE NOCASE':
    "insert into recipe (id, title, course) values ('x', 'Fig', 'a'), ('y', 'FIG', 'a')",
  CHECK: "insert into recipe (id, title, course) values ('x', 'fig', '')",
  WHERE:
    "insert into recipe (id, title, course) values ('x', 'fig', 'draft'), ('y', 'fig', 'draft')",
};
type Rule = keyof typeof RULES;
const ALL_RULES: readonly Rule[] = ['COLLATE NOCASE', 'CHECK', 'WHERE'];

interface Generated {
  readonly schema: string;
  readonly rows: string;
  readonly migration: string;
  /** The INSERT … SELECT of the rows that belong in the index. */
  readonly fill: string;
  readonly isPartial: boolean;
}

function generate(seed: number): Generated {
  const pick = picker(new SeededRandom(seed));
  const content = pick([', content = recipe', ', content = recipe', ", content = ''", '']);
  const sizes = pick(['', '', ', columnsize = 0']);
  // The table lacks the column `kind`, so only the triggers can fill it.
  const second = pick(['course', 'kind']);
  const isPartial = pick([false, true]);
  const rules = ALL_RULES.filter(() => pick([false, true]));
  const kept = rules.filter(() => pick([false, true]));
  const belongs = (row: string): string => (isPartial ? `${row}.course <> 'draft'` : 'true');
  const table = (name: string, has: readonly Rule[]): string =>
    `create table ${name} (id text primary key, title text ${has.includes('COLLATE NOCASE') ? 'collate nocase' : ''},
      course text ${has.includes('CHECK') ? "check (course <> '')" : ''});`;
  const index = (more = ''): string =>
    `create virtual table search using fts5(title, ${second}${content}${sizes}${more});`;
  const remove =
    content === ''
      ? 'delete from search where rowid = old.rowid'
      : `insert into search (search, rowid, title, ${second}) values ('delete', old.rowid, old.title, old.course)`;
  const dependents = (has: readonly Rule[]): string => `
    create unique index titles on recipe (title) ${has.includes('WHERE') ? "where course <> 'draft'" : ''};
    create trigger added after insert on recipe when ${belongs('new')}
      begin insert into search (rowid, title, ${second}) values (new.rowid, new.title, new.course); end;
    create trigger removed after delete on recipe when ${belongs('old')} begin ${remove}; end;
    create view leeks as select id from search join recipe on recipe.rowid = search.rowid where search match 'leek';`;
  const fill = `insert into search (rowid, title, ${second}) select rowid, title, course from recipe where ${belongs('recipe')};`;
  const copied = pick(['id, title, course', 'id, title, course', 'rowid, id, title, course']);
  const rebuild = `drop view leeks; ${table('fresh', kept)} insert into fresh (${copied}) select ${copied} from recipe;
    drop table recipe; alter table fresh rename to recipe; ${dependents(kept)}`;
  const recreate = `drop table search; ${index(', tokenize = porter')} ${pick(['', fill])}`;
  return {
    schema: table('recipe', rules) + index() + dependents(rules),
    rows: `${ROWS} delete from recipe where id = '${pick(['a', 'a', 'd', 'none'])}';`,
    migration: pick([rebuild, rebuild, recreate]),
    fill,
    isPartial,
  };
}

/** Returns what the searches find after a script, and for each rule whether its statement succeeds. */
function inPlainSqlite(script: string): { readonly found: unknown; readonly accepts: Rule[] } {
  const database = new library.oo1.DB(':memory:', 'c');
  try {
    database.exec(script);
    const found = database.selectValue(FOUND);
    const accepts = ALL_RULES.filter((rule) => {
      try {
        database.exec(`begin; ${RULES[rule]}`);
        return true;
      } catch (error) {
        expect(String(error)).toContain('SQLITE_CONSTRAINT');
        return false;
      } finally {
        database.exec('rollback');
      }
    });
    return { found, accepts };
  } finally {
    database.close();
  }
}

/** Returns the SQL that a refusal asks for. */
function remedyOf(refusal: string, { fill, isPartial }: Generated): string {
  const rebuild = "INSERT INTO search(search) VALUES('rebuild')";
  if (refusal.includes(rebuild) && !isPartial) return rebuild;
  const [, clear = ''] = /add ([^;.]*;) and then an INSERT/.exec(refusal) ?? [];
  return clear + fill;
}

describe.each(seedGroups(seedsOr(25)))('on the cluster of seed %i', (clusterSeed, seeds) => {
  // A replica would have no part in a migration.
  const cluster = new SeededCluster(clusterSeed, { fixed: { replica: false } });

  async function fill(seed: number): Promise<void> {
    const { schema, rows } = generate(seed);
    const database = cluster.member.database(`app-${seed}`);
    await database.executeMultiple(schema + rows);
    await cluster.captureChanges(database, ['recipe']);
  }

  beforeAll(() => cluster.prepare(() => Promise.all(seeds.map(fill))));

  test.each(seeds)(
    'a migration is refused exactly if it changes what searches find: seed %i',
    async (seed) => {
      const generated = generate(seed);
      const { schema, rows, migration } = generated;
      const { found } = inPlainSqlite(schema + rows);
      const { db, deploy, list } = targetAt({ ...cluster.access, database: `app-${seed}` });
      onTestFinished(() => db.close());
      const outcome = await deploy([sqlMigration('1', migration)]);
      expect(outcome === 'applied', outcome).toBe(
        inPlainSqlite(schema + rows + migration).found === found,
      );
      expect(await list(FOUND)).toBe(found);
      if (outcome === 'applied') return;
      expect(await deploy([sqlMigration('1', migration + remedyOf(outcome, generated))])).toBe(
        'applied',
      );
      expect(await list(FOUND)).toBe(found);
    },
  );
});

test.each(seedsOr(25))('D4 names the rules that a rebuild loses: seed %i', (seed) => {
  const { schema, migration } = generate(seed);
  const [before, after] = [schema, schema + migration].map((sql) => inPlainSqlite(sql).accepts);
  const entries = [schema, migration].map((sql, i) =>
    sqlMigration(`${i + 1}`, sql, { kind: seed % 2 === 0 ? 'auto' : 'expand' }),
  );
  const named = checkWithoutCluster([defineMigrations({ entries })])
    .filter(({ code }) => code === 'D4')
    .map(({ text }) => ALL_RULES.find((rule) => text.includes(rule)));
  expect(named).toEqual(ALL_RULES.filter((rule) => before.includes(rule) !== after.includes(rule)));
});
