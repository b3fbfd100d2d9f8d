/** Two members, each with a role. */
export const TABLES = `create table role (id integer primary key); insert into role values (1), (2);
  create table member (name unique, role references role on delete cascade);
  insert into member values ('Ada', 1), ('Bob', 2)`;
export const REBUILD = `create table fresh (id integer primary key); insert into fresh select * from role;
  drop table role; alter table fresh rename to role`;
export const NAMES = 'select group_concat(name) as names from member';

/**
 * The SQL of functions that rely on the ON DELETE actions of a DROP, and the result of `NAMES` after them. The first run
 * of `archive` reaches its end, and that of `putBack` throws.
 */
export const RUN_TWICE = {
  archive: {
    sql: 'create table archive as select * from role; drop table role; alter table member drop role',
    names: null,
  },
  putBack: {
    sql: `create table saved as select * from member; ${REBUILD}; insert into member select * from saved where role = 1`,
    names: 'Ada',
  },
};
