import { defineMigrations, rebuildTable, sqlMigration } from '../../../dist/index.js';

/* The two releases of the application, each with the SQL that brings a mirror to its schema. */

// `revision` follows the large value, so it is at the end of that value's overflow pages.
const TABLES = `
  create table revision (id integer primary key);
  create table document (id integer primary key, title text, body, revision integer);
  create table excerpt (id integer primary key, piece);
  create table article (id integer primary key, prose text, cover);
  create virtual table search using fts5 (prose, content = article, content_rowid = id);
  create trigger article_inserted after insert on article begin
    insert into search (rowid, prose) values (new.id, new.prose);
  end;
  create trigger article_updated after update on article begin
    insert into search (search, rowid, prose) values ('delete', old.id, old.prose);
    insert into search (rowid, prose) values (new.id, new.prose);
  end;
  create trigger article_deleted after delete on article begin
    insert into search (search, rowid, prose) values ('delete', old.id, old.prose);
  end;`;
const INDEX = 'create index document_title on document (title)';
const STARS = 'stars integer not null default 3';

/** No host migrates megabytes within this `stallMs`, so these migrations run online. */
const ONLINE = { kind: 'expand', stallMs: 1 } as const;

const FIRST = sqlMigration('1_tables', TABLES, { kind: 'expand', stallMs: 60_000 });
const SECOND = [
  sqlMigration('2_index', INDEX, ONLINE),
  rebuildTable('3_stars', {
    ...ONLINE,
    table: 'article',
    create: `create table article (id integer primary key, prose text, cover, ${STARS})`,
    copy: { stars: null },
  }),
];

export const FIRST_RELEASE = { migrations: defineMigrations({ entries: [FIRST] }), sql: TABLES };

export const SECOND_RELEASE = {
  migrations: defineMigrations({ entries: [FIRST, ...SECOND] }),
  sql: `${INDEX}; alter table article add column ${STARS}`,
};
