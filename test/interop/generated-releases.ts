import { SeededRandom } from '../../src/common/base/index.ts';
import type * as app from '../../src/index.ts';
import { ordinaryMigration } from '../support/migrations/ordinary-migrations.ts';
import { picker } from '../support/picker.ts';

/*
 * Generates releases of several migrations that depend on each other in the ways that a dry run may get wrong: through
 * their connections, through code, and across namespaces. The generator does not say whether a release can be applied.
 */

export type Library = typeof app;
type Step = ReturnType<Library['sqlMigration' | 'batchMigration' | 'codeMigration']>;
type Options = NonNullable<Parameters<Library['sqlMigration']>[2]>;

export interface GeneratedRelease {
  readonly first: Step;
  /** The namespace that has `first`, and perhaps another one, in either order. */
  readonly lists: readonly app.Migrations[];
  /** Says what the release consists of, for the report of a failure. */
  readonly parts: readonly string[];
}

const TABLES = `create table member (id integer primary key, email text, role text, old);
  insert into member (email, role) values ('a', 'Admin'), ('A', 'guest'), ('a', null), ('b', null);
  create table post (id integer primary key, member references member on delete cascade);
  insert into post (member) values (1), (3);
  create view authors as select member from post`;
const DEDUPLICATE = "update member set email = email || id where email = 'a'";
const UNIQUE = 'create unique index member_email on member (email)';

/** `execute` runs SQL in the release's database, as a hook of the application would. */
export function generatedRelease(
  library: Library,
  seed: number,
  execute: (sql: string) => Promise<unknown>,
): GeneratedRelease {
  const random = new SeededRandom(seed + 9_000_011);
  const pick = picker(random);
  const generated = ordinaryMigration(seed);
  const entries: Step[] = [library.sqlMigration('0001_first', `${generated.first}; ${TABLES}`)];
  const other: Step[] = [];
  const repeatable: string[] = [];
  const name = (): string => `${String(entries.length + 1).padStart(4, '0')}_step`;
  const file = (sql: string, options: Options = {}): void => {
    const kind = pick(['auto', 'auto', 'breaking', undefined] as const);
    entries.push(library.sqlMigration(name(), sql, { kind, ...options }));
  };
  const elsewhere = (sql: string): void => {
    other.push(library.sqlMigration(`000${other.length + 1}_other`, sql, { kind: 'expand' }));
  };
  const code = (options: Options): void => {
    const run = async (tx: app.Transaction): Promise<void> => void (await tx.execute(DEDUPLICATE));
    entries.push(library.codeMigration(name(), { ...options, revision: 1, run }));
  };
  const hook = async (): Promise<void> => void (await execute(DEDUPLICATE));

  const deduplications: Record<string, () => unknown> = {
    nothing: () => undefined,
    'a file': () => file(DEDUPLICATE),
    'a backfill': () => {
      const run = `${DEDUPLICATE} and id > :after and id <= :upto`;
      entries.push(library.batchMigration(name(), { table: 'member', key: 'id', rows: 2, run }));
    },
    'a function': () => code({}),
    'a hook before': () => file('create table hooked (x)', { hooks: { before: hook } }),
    'a hook after': () => file('create table hooked (x)', { hooks: { after: hook } }),
    'a contract': () => file(DEDUPLICATE, { kind: 'contract' }),
    'a contract that is a function': () => code({ kind: 'contract' }),
    'a hook of a contract': () =>
      file('select 1', { kind: 'contract', hooks: pick([{ before: hook }, { after: hook }]) }),
    'another namespace': () => elsewhere(DEDUPLICATE),
  };
  const parts: Record<string, () => unknown> = {
    'ordinary files': () => {
      for (const sql of generated.files) file(sql, { mayLoseRows: true });
    },
    'a risky file': () => file(generated.risky),
    'temporary tables of one name': () => {
      for (const where of ['role is null', 'role <> lower(role)']) {
        file(`create temp table affected as select id from member where ${where};
          update member set role = 'guest' where id in affected`);
      }
    },
    'a temporary table that hides a later one': () => {
      file('create temp table shadow (x check (x = 0))');
      file('create table shadow (x); insert into shadow values (1)');
    },
    'a temporary trigger': () => {
      file(
        "create temp trigger guard before update on member begin select raise(abort, 'no'); end",
      );
      file("update member set role = coalesce(role, 'none')");
    },
    'a pragma': () => {
      const pragmas = ['legacy_alter_table = on', 'foreign_keys = off', 'defer_foreign_keys = on'];
      file(`pragma ${pick(pragmas)}; create table setting (x)`);
      const after = [{ sql: 'select 1 from authors where member = 3' }];
      const sql = 'delete from member where id = 3; alter table post rename to article';
      file(sql, { mayLoseRows: true, checks: { after } });
    },
    'a unique index': () => {
      const how = pick(Object.keys(deduplications));
      chosen.push(`deduplicated by ${how}`);
      deduplications[how]();
      const before = [{ sql: 'select email from member group by email having count(*) > 1' }];
      file(UNIQUE, pick([{}, { checks: { before } }]));
    },
    'a contract, and its column again': () => {
      file('alter table member drop column old', { kind: 'contract' });
      file('alter table member add column old integer');
    },
    'a column change': () => {
      const line = 'member.role to rank text set rank = role, role = rank';
      entries.push(...library.changeColumns(name(), line));
    },
    'namespaces that need each other': () => {
      file('create table account (id integer primary key, plan text)');
      elsewhere('create table plan (name text); create index account_plan on account (plan)');
      file("insert into plan values ('free')");
    },
    'repeatable SQL': () => {
      file('create table audit (member)');
      repeatable.push('drop view if exists audited; create view audited as select * from audit');
    },
  };
  const names = [...Object.keys(parts), 'ordinary files', ...Array(3).fill('a unique index')];
  const chosen = [...new Set([0, 1, 2].map(() => pick(names)))];
  for (const part of [...chosen]) parts[part]();

  const own = library.defineMigrations({ entries, repeatable });
  const more =
    other.length === 0 ? [] : [library.defineMigrations({ namespace: 'other', entries: other })];
  return {
    first: entries[0],
    lists: random.float() < 0.8 ? [own, ...more] : [...more, own],
    parts: chosen,
  };
}
