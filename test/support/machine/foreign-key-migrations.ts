// Roles and their members, and the parts of migrations that meet the foreign key between them.
import { expect } from 'vitest';
import { splitStatements } from '../../../src/common/sql/index.ts';
import { Release, SchemaCluster } from './schema-cluster.ts';

export const [OFF, ON] = ['off', 'on'].map((value) => `pragma foreign_keys = ${value};`);
export const ROLE = '(id integer primary key, name)';
export const REBUILD = `create table fresh ${ROLE}; insert into fresh select * from role; drop table role; alter table fresh rename to role;`;
export const REFILL = `create temp table away as select * from role; drop table role; create table role ${ROLE};
  insert into role select * from away; drop table away;`;
export const PURGE = 'delete from role where id = 2;';
export const RESEED = `${PURGE} insert into role values (2, 'visitor');`;
export const SEED = "replace into role values (3, 'visitor');";
export const REPLACE = "replace into role values (2, 'visitor');";
export const RENUMBER = 'update role set id = 3 where id = 2';
export const MERGE = 'update member set role = 1 where role = 2;';
export const DETACH = "replace into member (rowid, name, role) values (1, 'Ada', null);";
export const SAVE = 'create table saved as select * from member;';
export const PUT_BACK = 'insert into member select * from saved; drop table saved;';
export const ARCHIVE = `create table archive ${ROLE}; insert into archive select * from role; drop table role;`;
export const NEW_ROLES = `create table role ${ROLE}; insert into role values (1, 'a'), (2, 'b');`;
export const rebuildMember = (key = ''): string => `create table fresh (name, role ${key});
  insert into fresh select * from member; drop table member; alter table fresh rename to member;`;
export const MEMBERS = "select ifnull(group_concat(ifnull(role, '-'), ''), '') from member";
export const LENIENT = { lenient: true };
export const losing = (...mayLoseRows: string[]): object => ({ mayLoseRows });

export function firstStep(action: string, more = '') {
  const sql = `create table role ${ROLE}; insert into role values (1, 'owner'), (2, 'guest');
    create table member (name, role references role on delete ${action});
    insert into member values ('Ada', 1), ('Bob', 2); ${more}`;
  return { name: '0001', kind: 'expand', sql } as const;
}

export function afterFirst(release: Release): SchemaCluster {
  const cluster = new SchemaCluster();
  cluster.register('1', release);
  expect(cluster.migrate(release, '0001').code).toBe('done');
  return cluster;
}

/** Applies SQL after `first`. Returns the code of the error, or else the result of `query`: by default each member's role. */
export function outcome(
  form: string,
  first: ReturnType<typeof firstStep>,
  sql: string,
  options: object = {},
  query = MEMBERS,
  written = '',
): unknown {
  const release = new Release(first, { name: '0002', kind: 'breaking', sql });
  const cluster = afterFirst(release);
  for (const each of splitStatements(written)) cluster.world.run(each, [], { session: 6 });
  const before = cluster.look(query);
  const { code } = applySecond(cluster, release, form, sql, options);
  if (code === 'done') return cluster.look(query);
  expect(cluster.look(query)).toEqual(before);
  return code;
}

/** Returns the message with which SQL is refused after `first`. */
export function refusal(
  form: string,
  first: ReturnType<typeof firstStep>,
  sql: string,
  options: object = {},
): unknown {
  const release = new Release(first, { name: '0002', kind: 'breaking', sql });
  return applySecond(afterFirst(release), release, form, sql, options).message;
}

/** A 'function' ends at its first error, and a 'careless function' catches its errors. */
function applySecond(
  cluster: SchemaCluster,
  release: Release,
  form: string,
  sql: string,
  options: object,
): { code: string; message: unknown } {
  if (form === 'file') {
    const { code, answer } = cluster.migrate(release, '0002', options);
    return { code, message: answer.message };
  }
  const session = { session: 7 };
  const { world } = cluster;
  cluster.begin(release, '0002', session, options);
  for (const each of splitStatements(sql)) {
    const end = world.end(world.statement(each, [], session));
    if (end.kind !== 'failed' || form === 'careless function') continue;
    cluster.ask({ op: 'abandon', run: 'run-1' }, session);
    return end.failure;
  }
  const { code, answer } = cluster.ask({ op: 'end', run: 'run-1' }, session);
  return { code, message: answer.message };
}
