import { expect, test } from 'vitest';
import { must } from '../../common/base/index.ts';
import { PageStore, SlotArena } from '../../core/pages/index.ts';
import { createEngine } from '../../host/index.ts';
import { SCHEMA_QUERY, type SchemaObject, userObjects } from '../files/unusable-objects.ts';
import { schemaWarnings } from './table-preview.ts';

const engine = createEngine();

function schemaOf(sql: string): SchemaObject[] {
  const connection = engine.open(new PageStore(new SlotArena()));
  connection.pinPolicy = 'head';
  connection.execute(`begin; ${sql}`);
  const query = must(connection.prepare(SCHEMA_QUERY));
  const rows: string[][] = [];
  while (query.step()) rows.push([0, 1, 2, 3].map((column) => query.text(column)));
  connection.close();
  return userObjects(rows);
}

const TABLES = `create table Doc (id integer primary key, body); create index by_body on doc (body);
  create table audit (what); create view broken as select gone from audit;`;
const AUDIT = 'create trigger noted after insert on doc begin insert into audit values (1); end;';
const FILLED = `create virtual table search using fts5(body);
  create trigger fill after insert on doc begin insert into "search" values (new.body); end;`;
const EXTERNAL = FILLED.replace('(body)', '(body, content=doc)');

/** What happens, the schema of the backup, the changes since, the tables to restore, and the warnings. */
const CASES: [string, string, string, string[], RegExp[]][] = [
  ['nothing has changed', AUDIT, '', ['doc'], []],
  ['the table was dropped', AUDIT, 'drop table doc', ['DOC'], []],
  ['another table refers to it', 'create table note (doc references doc)', '', ['doc'], []],
  ['a view has its name', '', 'drop table doc; create view doc as select 1 as id', ['doc'], []],
  ['another table has a new index', '', 'create index i on audit (what)', ['doc'], []],
  [
    'an index and a trigger are new',
    '',
    `create unique index one on DOC (body); ${AUDIT}`,
    ['doc'],
    [/index one on Doc will be dropped.*CREATE UNIQUE INDEX one/, /trigger noted .* dropped/],
  ],
  [
    'an index was redefined',
    '',
    'drop index by_body; create unique index by_body on doc (body)',
    ['doc'],
    [/index by_body on Doc will get the different definition/],
  ],
  [
    'a view and a trigger use a new column',
    '',
    `alter table doc add tag; create view tags as select tag from doc;
     create trigger untag after delete on audit begin update doc set tag = null; end`,
    ['doc'],
    [/Doc lacks the columns tag,/, /view tags \(no such column: tag\)/, /trigger untag \(no such/],
  ],
  [
    'a restored trigger writes to a dropped table',
    AUDIT,
    'drop trigger noted; drop view broken; drop table audit',
    ['doc'],
    [/trigger noted \(no such table: main.audit\)/],
  ],
  ['its full-text index is left out', FILLED, '', ['doc'], [/search indexes .*--table search/]],
  ['the content is left out', FILLED, '', ['search'], [/search indexes .*--table Doc/]],
  ['both are restored', FILLED, '', ['doc', 'search'], []],
  ['neither is restored', FILLED, '', ['audit'], []],
  ['the leader rebuilds the index', EXTERNAL, '', ['doc'], []],
  [
    'a full-text index is new',
    '',
    FILLED,
    ['doc'],
    [/trigger fill on doc will be dropped/, /search indexes the table Doc/],
  ],
];

test.each(CASES)('the warnings when %s (%#)', (_, earlier, since, tables, wanted) => {
  const [source, live] = [TABLES + earlier, TABLES + earlier + since].map(schemaOf);
  expect(schemaWarnings(live, source, tables)).toEqual(
    wanted.map((pattern) => expect.stringMatching(pattern)),
  );
});
