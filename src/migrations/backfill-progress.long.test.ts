import { expect, test } from 'vitest';
import { Deployments } from '../../test/support/migrations/advice/deployments.ts';
import { story } from '../../test/support/migrations/copies.ts';
import { batchMigration, sqlMigration } from './index.ts';

const ONE_NODE = { nodes: 1, addresses: 1 };
const NOTES = `create table note (id integer primary key, body, revision default 0, edits default 0, size as (length(body)));
  create table audit (note);
  create table long (body);
  create view long_note as select 1 from note join long using (body);
  create view whole as select * from note;
  create view listed as select id, revision, edits from note where body is null;
  create trigger audit after update of body on note begin
    insert into audit values (new.id);
    update note set edits = edits + 1 where id = new.id;
  end;
  insert into note (body) values (null), ('aaaaa');
  insert into long values ('aaaa'), ('aaa'), ('aa')`;

test.each([
  ['select count(*) from note where body is null', 'BACKFILL_INCOMPLETE'],
  ['select count(*) from note where size is null', 'BACKFILL_INCOMPLETE'],
  ['select count(*) from note where size > 1', undefined],
  ['select count(*) from note where revision < 9', undefined],
  ['select count(*) from whole where body is null', 'BACKFILL_INCOMPLETE'],
  ['select count(*) from listed', 'BACKFILL_INCOMPLETE'],
  ['select count(*) from whole where edits < 9', undefined],
  ['select count(*) from whole where size > 1', undefined],
  ['select count(*) from long_note', undefined],
  ['select count(*) from note natural join long', undefined],
  ['select count(*) < 20 from audit', undefined],
])('only changes to what verify reads keep a backfill going: %s', (verify, code) =>
  story(
    4,
    async (world) => {
      const run =
        'update note set body = substr(body, 2), revision = revision + 1 where id > :after and id <= :upto';
      const fill = batchMigration('2_fill', { table: 'note', key: 'id', rows: 1, run, verify });
      const error = await new Deployments(world, 'app').run([sqlMigration('1_note', NOTES), fill]);
      expect(error?.code).toBe(code);
    },
    ONE_NODE,
  ),
);

const SEARCH =
  "create virtual table search using fts5 (body, content=note); insert into search (search) values ('rebuild')";
const INDEXED = `${SEARCH}; create trigger indexed after update on note begin
  insert into search (search, rowid, body) values ('delete', old.id, old.body);
  insert into search (rowid, body) values (new.id, new.body); end`;
const STAMPED = `create index by_turn on note (turn); create trigger stamped after update on note when new.turn = old.turn
  begin update note set turn = turn + 1 where id = new.id; end`;
const FINISHED = `create trigger finished after update of turn on note when new.turn > 5
  begin update note set done = 1 where id = new.id; end`;
const SHORTEN = 'body = substr(body, 2)';
const UNDONE = 'note where done is not 1';

test.each([
  [`${SHORTEN}, done = body = ''`, UNDONE, undefined, ''],
  ["turn = turn + 1, body = iif(turn > 5, '', body), done = body = ''", UNDONE, undefined, ''],
  ['turn = turn + 1', UNDONE, undefined, FINISHED],
  [`${SHORTEN}, done = body = 'b', turn = turn + 1`, UNDONE, 'BACKFILL_INCOMPLETE', INDEXED],
  ['done = null', UNDONE, 'BACKFILL_INCOMPLETE', STAMPED],
  [SHORTEN, "search where body <> ''", undefined, SEARCH],
  [SHORTEN, "search('a*')", undefined, INDEXED],
  ['body = lower(body)', "search where body <> ''", 'BACKFILL_INCOMPLETE', SEARCH],
])('a backfill goes on while "%s" can still affect %s', (assignments, left, code, objects) =>
  story(
    7,
    async (world) => {
      const tables = `create table note (id integer primary key, body, turn default 0, done);
        insert into note (body) values ('aaaaa'); ${objects}`;
      const fill = batchMigration('2_fill', {
        table: 'note',
        key: 'id',
        rows: 1,
        run: `update note set ${assignments} where id > :after and id <= :upto`,
        verify: `select count(*) from ${left}`,
      });
      const error = await new Deployments(world, 'app').run([sqlMigration('1_note', tables), fill]);
      expect(error?.code).toBe(code);
    },
    ONE_NODE,
  ),
);
