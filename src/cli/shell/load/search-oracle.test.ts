import { execFileSync } from 'node:child_process';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import {
  type Printed,
  type ShellWorld,
  startShellWorld,
} from '../../../../test/support/cli/shell-world.ts';
import { hasSqlite3, TRUSTING_SQLITE3 } from '../../../../test/support/engine-pair.ts';
import { longTest } from '../../../../test/support/long-test.ts';
import { picker } from '../../../../test/support/picker.ts';
import { seedsOr } from '../../../../test/support/seeds.ts';
import { SeededRandom } from '../../../common/base/index.ts';

const WORDS = ['apple', 'banana', 'cherry', 'date', 'elder', 'fig'];
const searchIn = (index: string): string =>
  WORDS.map(
    (word) =>
      `SELECT '${word}', id FROM post WHERE rowid IN (SELECT rowid FROM ${index}('${word}')) ORDER BY id;\n`,
  ).join('');
const LOOK = `${searchIn('search')}SELECT rowid, body FROM own ORDER BY 1; SELECT * FROM box ORDER BY id; SELECT * FROM figs;\n`;

let world: ShellWorld;

beforeAll(async () => {
  world = await startShellWorld();
});

afterAll(() => world.close());

const sqlite3 = (input: string): string =>
  execFileSync('sqlite3', ['-bail', ':memory:'], {
    input: TRUSTING_SQLITE3 + input,
    encoding: 'utf8',
  });

interface Generated {
  readonly sql: string;
  /** Whether a dump without rowids may not show which rows the index means. */
  readonly needsRowids: boolean;
}

function generate(seed: number): Generated {
  const pick = picker(new SeededRandom(seed));
  const key = pick(['INTEGER PRIMARY KEY', 'TEXT PRIMARY KEY', 'TEXT PRIMARY KEY']);
  const content = pick(['post', 'post', 'post', 'shown, content_rowid = n', "''"]);
  const option = pick([
    '',
    ', columnsize = 0',
    ", prefix = '2'",
    ', detail = none',
    ', tokenize = porter',
  ]);
  const indexed = pick(['true', 'true', 'id % 2 = 0', 'id <> 3', 'false']);
  const deleted = pick(['false', 'id = 1', 'id IN (2, 5)']);
  const isComputed = pick([false, false, true]);
  // Beside a generated column, SQLite scans an index that has all the stored ones.
  const isCovered = pick([false, false, true]);
  const tables = [
    `CREATE TABLE post(id ${key}, body TEXT, n${isCovered ? ', loud TEXT AS (upper(body))' : ''})`,
    `CREATE VIRTUAL TABLE search USING fts5(body, n UNINDEXED${isComputed ? ', tag' : ''}, content = ${content}${option})`,
  ];
  const [tag, value] = isComputed ? [', tag', ", iif(id % 3, 'elder', 'date')"] : ['', ''];
  const statements = [
    ...pick([tables, tables.toReversed()]),
    ...(isCovered ? ['CREATE INDEX covering ON post(body DESC, id, n)'] : []),
    'CREATE VIEW shown AS SELECT rowid AS n, body FROM post',
    ...WORDS.map(
      (word, i) => `INSERT INTO post VALUES(${i + 1}, '${word} isn''t ${pick(WORDS)}', 0.5)`,
    ),
    `DELETE FROM post WHERE ${deleted}`,
    `INSERT INTO search(rowid, body${tag}) SELECT rowid, body${value} FROM post WHERE ${indexed}`,
    'CREATE VIRTUAL TABLE own USING fts5(body)',
    'INSERT INTO own(rowid, body) SELECT rowid, body FROM post',
    "CREATE VIEW figs AS SELECT highlight(own, 0, '[', ']') FROM own WHERE own MATCH 'fig' ORDER BY rowid",
    'CREATE VIRTUAL TABLE box USING rtree(id, x0, x1, +label)',
    'INSERT INTO box SELECT rowid, id, id + 0.5, body FROM post',
    ...pick([[], ['VACUUM']]),
  ];
  const isRenumbered = deleted !== 'false' || isCovered;
  const isIncomparable = content === "''" || (isComputed && option.includes('detail'));
  const isRebuildable = indexed === 'true' && !isComputed && !(isCovered && content !== 'post');
  const needsRowids =
    key.startsWith('TEXT') && (isIncomparable || (isRenumbered && !isRebuildable));
  return { sql: `${statements.join(';\n')};\n`, needsRowids: needsRowids && indexed !== 'false' };
}

async function expectRefusal(database: string, { error }: Printed): Promise<void> {
  expect(error).toMatch(/^NOT_SUPPORTED: the full-text index search .*--preserve-rowids/);
  expect(await world.run(database, 'SELECT name FROM sqlite_schema;')).toEqual({
    text: '',
    error: '',
  });
}

test.skipIf(!hasSqlite3).each(seedsOr(12, 1))(
  'a loaded dump finds what its source finds: seed %i',
  async (seed) => {
    const { sql, needsRowids } = generate(seed);
    const write =
      "INSERT INTO search(rowid, body) VALUES(99, 'grape'); SELECT rowid FROM search('grape');";
    const all = `${LOOK + searchIn('own')}${write} INSERT INTO search(search) VALUES('integrity-check');`;
    const expected = { text: sqlite3(sql + all), error: '' };
    const { text: ours } = await world.run(`source-${seed}`, `${sql}.dump`);
    expect(await world.run(`ours-${seed}`, ours + all)).toEqual(expected);
    expect(sqlite3(`${ours}PRAGMA writable_schema=RESET;${all}`)).toBe(expected.text);
    expect(
      await world.run(`numbered-${seed}`, sqlite3(`${sql}.dump --preserve-rowids`) + all),
    ).toEqual(expected);
    const theirs = await world.run(`theirs-${seed}`, sqlite3(`${sql}.dump`) + LOOK);
    if (needsRowids && theirs.error !== '') await expectRefusal(`theirs-${seed}`, theirs);
    else expect(theirs).toEqual({ text: sqlite3(sql + LOOK), error: '' });
  },
);

describe.skipIf(!hasSqlite3)('a virtual table that only a query joins by rowid', () => {
  const SOURCE = `CREATE TABLE post(id TEXT PRIMARY KEY, body);
    INSERT INTO post VALUES('a', 'apple'), ('b', 'banana'), ('c', 'cherry');
    DELETE FROM post WHERE id = 'a';
    CREATE VIRTUAL TABLE own USING fts5(body);
    INSERT INTO own(rowid, body) SELECT rowid, body FROM post;\n`;

  test('finds the rows of the source, if the dump has kept the rowids', async () => {
    const dump = sqlite3(`${SOURCE}.dump --preserve-rowids`);
    const expected = { text: sqlite3(SOURCE + searchIn('own')), error: '' };
    expect(await world.run('joined-kept', dump + searchIn('own'))).toEqual(expected);
  });

  // Such a dump has lost the numbers, and nothing in it shows that a query will join by them.
  test('finds the rows that sqlite3 finds after loading the same dump, if it has not', async () => {
    const dump = sqlite3(`${SOURCE}.dump`);
    const text = sqlite3(`${dump}PRAGMA writable_schema=RESET;${searchIn('own')}`);
    expect(await world.run('joined-lost', dump + searchIn('own'))).toEqual({ text, error: '' });
  });
});

describe.skipIf(!hasSqlite3)('a virtual table that a trigger fills', () => {
  const FTS = 'fts5(id UNINDEXED, body)';
  const BY_ROWID = 'own(rowid, id, body) VALUES(new.rowid, new.id, new.body)';
  const JOIN = 'SELECT post.id, own.rowid FROM post JOIN own ON own.rowid = post.rowid ORDER BY 1;';
  const source = (module: string, insert: string, deleted: string, key = 'TEXT'): string => `
    CREATE TABLE post(id ${key} PRIMARY KEY, body);
    CREATE VIRTUAL TABLE own USING ${module};
    CREATE TRIGGER added AFTER INSERT ON post BEGIN INSERT INTO ${insert}; END;
    CREATE TRIGGER gone AFTER DELETE ON post BEGIN DELETE FROM own WHERE rowid = old.rowid; END;
    INSERT INTO post VALUES(1, 'apple'), (2, 'banana'), (3, 'cherry');
    DELETE FROM post WHERE id = ${deleted};\n`;

  test.each([
    ['fts', FTS, BY_ROWID],
    ['rtree', 'rtree(id, x0, x1)', 'own SELECT NEW._rowid_, 0, 1'],
  ])('is refused if the dump renumbers the rows that it refers to: %s', async (name, ...parts) => {
    const sql = source(...parts, '1');
    const { error } = await world.run(`lost-${name}`, sqlite3(`${sql}.dump`));
    expect(error).toMatch(/^NOT_SUPPORTED: the trigger added .* of post in own.*--preserve-rowids/);
    const dump = sqlite3(`${sql}.dump --preserve-rowids`);
    const expected = { text: '2|2\n3|3\n', error: '' };
    expect(await world.run(`lost-${name}`, dump + JOIN)).toEqual(expected);
  });

  test.each([
    ['gapless', source(FTS, BY_ROWID, '3'), JOIN],
    ['gapless-rtree', source('rtree(id, x0, x1)', 'own VALUES(new.rowid, 0, 1)', '3'), JOIN],
    ['integer-key', source(FTS, BY_ROWID, '1', 'INTEGER'), JOIN],
    [
      'joined-by-key',
      source(FTS, 'own VALUES(new.id, new.body); SELECT new.rowid', '1'),
      'SELECT * FROM post JOIN own USING (id) ORDER BY 1;',
    ],
  ])('loads if no number that it needs has changed: %s', async (name, sql, look) => {
    const expected = { text: sqlite3(sql + look), error: '' };
    expect(await world.run(name, sqlite3(`${sql}.dump`) + look)).toEqual(expected);
    expect(await world.run(`${name}-script`, `BEGIN;${sql}COMMIT;${look}`)).toEqual(expected);
  });

  test('is not refused in a script that fills it through the trigger', async () => {
    const script = `BEGIN;${source(FTS, BY_ROWID, '1')}COMMIT;${JOIN}`;
    expect(await world.run('by-trigger', script)).toEqual({ text: '2|2\n3|3\n', error: '' });
  });
});

const TABLES = `CREATE VIRTUAL TABLE search USING fts5(body, content = post);
  CREATE TABLE post(id INTEGER PRIMARY KEY, body, draft);`;
const TRIGGER = `CREATE TRIGGER added AFTER INSERT ON post WHEN NOT new.draft
  BEGIN INSERT INTO search(rowid, body) VALUES(new.id, new.body); END;`;
const ROWS = "INSERT INTO post VALUES(1, 'apple', 0), (2, 'banana', 1);\n";
const REBUILD = "INSERT INTO search(search) VALUES('rebuild');\n";

test('an index with other words than its table finds what it found in the source', async () => {
  const outdated = `${TABLES}${ROWS}${REBUILD}UPDATE post SET body = 'fig' WHERE id = 2;\n`;
  const { text } = await world.run('outdated', `${outdated}.dump`);
  expect(await world.run('outdated-copy', text + searchIn('search'))).toEqual({
    text: 'apple|1\nbanana|2\n',
    error: '',
  });
});

longTest(
  'a large index can be written to in the transaction that loads it, also beside a vector index',
  async () => {
    const many = `WITH RECURSIVE n(i) AS (SELECT 3 UNION ALL SELECT i + 1 FROM n WHERE i < 3000)
    INSERT INTO post SELECT i, hex(i * 7919) || ' ' || hex(-i) || ' ' || hex(i * i * i * i), 0 FROM n;
    CREATE TABLE doc(v F32_BLOB(1)); CREATE INDEX near ON doc(libsql_vector_idx(v));`;
    const { text } = await world.run('large', `${TABLES}${TRIGGER}${ROWS}${many}\n.dump`);
    const more = text.replace(/COMMIT;\n$/, "INSERT INTO post VALUES(0, 'fig', 0); COMMIT;");
    const look = `${searchIn('search')}SELECT rowid FROM search(hex(-2999)); PRAGMA integrity_check;`;
    const expected = { text: 'apple|1\nfig|0\n2999\nok\n', error: '' };
    expect(await world.run('large-copy', more + look)).toEqual(expected);
    expect(await world.run('large-copy', look)).toEqual(expected);
  },
);

test('an index loads without a transaction around the dump', async () => {
  const { text } = await world.run('bare', `${TABLES}${TRIGGER}${ROWS}.dump`);
  const bare = text.replace('BEGIN TRANSACTION;', '').replace('COMMIT;', '');
  expect(await world.run('bare-copy', bare + searchIn('search'))).toEqual({
    text: 'apple|1\n',
    error: '',
  });
});

test('shadow tables are read-only again after a load', async () => {
  const { text } = await world.run('guarded', `${TABLES}${ROWS}${REBUILD}.dump`);
  const { error } = await world.run('guarded-copy', `${text}DELETE FROM search_data;`);
  expect(error).toContain('search_data may not be modified');
});

test('a contentless index loads from a dump that says sqlite_master, as those of Python do', async () => {
  const tables = TABLES.replace('content = post', "content = ''");
  const { text } = await world.run('master', `${tables}${TRIGGER}${ROWS}.dump`);
  const dump = text.replace('INTO sqlite_schema', 'INTO sqlite_master');
  expect(await world.run('master-copy', dump + searchIn('search'))).toEqual({
    text: 'apple|1\n',
    error: '',
  });
});

test.each([
  ['locale = 1', '', ''],
  ['locale = 1', 'VACUUM;', ''],
  ['locale = 1', '', '--data-only'],
  ["content = '', contentless_unindexed = 1", '', ''],
  ["content = '', contentless_unindexed = 1", 'VACUUM;', ''],
])('an index keeps its locales and unindexed values: %j %j %j', async (...variant) => {
  const [options, vacuum, dumpOption] = variant;
  const name = `locale-${variant.map(({ length }) => length).join('-')}`;
  const create = `CREATE VIRTUAL TABLE page USING fts5(title, n UNINDEXED, body, ${options});`;
  const inLocale = (locale: string, text: string): string =>
    options.startsWith('locale') ? `fts5_locale('${locale}', '${text}')` : `'${text}'`;
  const rows = `INSERT INTO page(rowid, title, n, body) VALUES
    (2, ${inLocale('de', 'Apfel')}, 1.5, 'fig'), (5, 7, x'00', ${inLocale('fr', 'figue')}), (6, NULL, NULL, 'fig');`;
  const look = `SELECT rowid, quote(title), quote(n), quote(body), fts5_get_locale(page, 0), fts5_get_locale(page, 2)
    FROM page('fig*') ORDER BY rowid;`;
  const { text } = await world.run(name, `${create}${rows}${vacuum}\n.dump ${dumpOption}`);
  const expected = await world.run(name, look);
  expect(expected).toEqual({ text: expect.stringMatching(/^2.*\n5.*\n6.*\n$/), error: '' });
  expect(await world.run(`${name}-copy`, (dumpOption && create) + text + look)).toEqual(expected);
});

test('a damaged index is refused', async () => {
  const { text } = await world.run('damaged', `${TABLES}${ROWS}${REBUILD}.dump`);
  const lacking = text.replace(/^INSERT INTO search_data VALUES\(\d{3,},.*$/m, '');
  expect((await world.run('damaged-copy', lacking)).error).toMatch(
    /^NOT_SUPPORTED: .*intact index/,
  );
  expect((await world.run('damaged-copy', 'SELECT name FROM sqlite_schema;')).text).toBe('');
});

describe('a table with a text key', () => {
  const TEXT_KEY = `CREATE TABLE post(id TEXT PRIMARY KEY, body, draft);
    INSERT INTO post VALUES('z', 'fig', 0), ('a', 'apple', 0), ('b', 'banana', 0);`;
  const JOINED = 'CREATE VIRTUAL TABLE search USING fts5(body);';
  const FILL = 'INSERT INTO search(rowid, body) SELECT rowid, body FROM post;';
  const GAP = "DELETE FROM post WHERE id = 'z';";
  const FOUND = { text: 'apple|a\nbanana|b\n', error: '' };

  test.each([
    ['--data-only', `${TEXT_KEY}DELETE FROM post;${JOINED}`],
    ['post', `${JOINED}INSERT INTO search(rowid, body) VALUES(2, 'apple'), (3, 'banana');`],
  ])('keeps its rowids in .dump %s', async (option, target) => {
    const name = option.replaceAll('-', '');
    const { text } = await world.run(name, `${TEXT_KEY}${GAP}${JOINED}${FILL}\n.dump ${option}`);
    expect(await world.run(`${name}-copy`, target + text + searchIn('search'))).toEqual(FOUND);
  });

  test('can be added to other rows with --data-only, if its index has external content', async () => {
    const index = JOINED.replace('body', 'body, content = post');
    const source = `${TEXT_KEY}${GAP}${index}${FILL}\n.dump --data-only`;
    const { text } = await world.run('added', source);
    const target = `${TEXT_KEY}UPDATE post SET id = upper(id), body = 'other';${index}`;
    expect(await world.run('added-copy', target + text + searchIn('search'))).toEqual(FOUND);
  });

  test.each([
    ['post', 'other', 'fts5(body, content = other)', ''],
    ['post', 'empty', 'fts5(body)', ''],
    ['--data-only', 'empty', 'fts5(body)', ''],
    ['--data-only', 'boxes', 'rtree(id, x0, x1)', 'INSERT INTO search VALUES(100, 1, 2);'],
  ])(
    'can be added to other rows with .dump %s, if the index is not its own: %s',
    async (option, kind, module, fill) => {
      const name = `${option.replaceAll('-', '')}-${kind}`;
      const schema = `${TEXT_KEY.replace('post', '"post"')}
      CREATE TABLE other(body); CREATE VIRTUAL TABLE search USING ${module};`;
      const { text } = await world.run(name, `${schema}${GAP}${fill}\n.dump ${option}`);
      const merge = `${schema}UPDATE post SET id = upper(id);${text}SELECT count(*) FROM post;`;
      expect(await world.run(`${name}-copy`, merge)).toEqual({ text: '5\n', error: '' });
    },
  );

  test.each([
    ['external', 'content = post'],
    ['unlisted', "content = '', columnsize = 0"],
  ])('keeps its rowids in .dump post for an index that is %s', async (name, options) => {
    const index = JOINED.replace('body', `body, ${options}`);
    const { text } = await world.run(name, `${TEXT_KEY}${GAP}${index}${FILL}\n.dump post`);
    const restore = `DROP TABLE post;${text}${searchIn('search')}`;
    expect(await world.run(name, restore)).toEqual(FOUND);
  });

  test('is indexed anew if a dump of 0.6.0 lists it in the order of an index', async () => {
    const sql = `CREATE TABLE post(id TEXT PRIMARY KEY, loud TEXT AS (upper(id)));
      INSERT INTO post VALUES('fig'), ('apple');
      CREATE VIRTUAL TABLE search USING fts5(id, content = post); ${REBUILD}.dump`;
    const old = (await world.run('covered', sql)).text.replace(
      /(^INSERT INTO post.*\n)+/m,
      "INSERT INTO post VALUES('apple');\nINSERT INTO post VALUES('fig');\n",
    );
    expect(await world.run('covered-copy', old + searchIn('search'))).toEqual({
      text: 'apple|apple\nfig|fig\n',
      error: '',
    });
  });
});

longTest.each([
  ['replaced', "REPLACE INTO post VALUES(1, 'apple', 0)"],
  ['refilled', 'INSERT INTO search(rowid, body) SELECT id, body FROM post WHERE NOT draft'],
  ['unindexed', "INSERT INTO search(search, rowid, body) VALUES('delete', 2, 'banana')"],
])('an index with the right words and wrong totals loads: %s', async (name, change) => {
  const { text } = await world.run(name, `${TABLES}${TRIGGER}${ROWS}${change};\n.dump`);
  expect(await world.run(`${name}-copy`, text + searchIn('search'))).toEqual({
    text: 'apple|1\n',
    error: '',
  });
});

longTest.each([
  ['deleted', TABLES, 'DELETE FROM post WHERE id = 1', 'banana|2\n'],
  [
    'moved',
    TABLES.replace('INTEGER', 'INT') +
      'CREATE TRIGGER add_post AFTER INSERT ON post BEGIN INSERT INTO search(rowid, body) VALUES(new.rowid, new.body); END;',
    "REPLACE INTO post VALUES(1, 'fig', 0)",
    'fig|1\nbanana|2\n',
  ],
])('an index that still has a row which is gone loads: %s', async (name, tables, change, rows) => {
  const search =
    "SELECT post.body, id FROM search('apple OR banana OR fig') JOIN post ON post.rowid = search.rowid ORDER BY id;";
  const { text } = await world.run(name, `${tables}${ROWS}${REBUILD}${change};\n.dump`);
  expect(await world.run(name, search)).toEqual({ text: rows, error: '' });
  expect(await world.run(`${name}-copy`, text + search)).toEqual({ text: rows, error: '' });
});

test('a draft is not taken for the deleted row whose words it has', async () => {
  const change = "INSERT INTO post VALUES(3, 'banana', 1); DELETE FROM post WHERE id = 2;";
  const { text } = await world.run('redrafted', `${TABLES}${ROWS}${REBUILD}${change}\n.dump`);
  expect(await world.run('redrafted-copy', text + searchIn('search'))).toEqual({
    text: 'apple|1\n',
    error: '',
  });
});

test('drafts stay out of an index that a script fills, and out of its dump with --data-only', async () => {
  const published = { text: 'apple|1\n', error: '' };
  expect(
    await world.run('drafts', `BEGIN; ${TABLES}${TRIGGER}${ROWS}COMMIT; ${searchIn('search')}`),
  ).toEqual(published);
  const notice = vi.spyOn(console, 'error').mockImplementationOnce(() => undefined);
  const { text } = await world.run('drafts', '.dump --data-only');
  expect(notice).toHaveBeenCalledWith(expect.stringContaining('only some rows'));
  notice.mockRestore();
  expect(await world.run('drafts-copy', TABLES + TRIGGER + text + searchIn('search'))).toEqual(
    published,
  );
});

test('--data-only leaves an index with a computed column to the triggers', async () => {
  const schema = TABLES.replace('body, content', 'body, tag, content') + TRIGGER;
  const notice = vi.spyOn(console, 'error').mockImplementationOnce(() => undefined);
  const { text } = await world.run(
    'tagged',
    `${schema}${ROWS}DELETE FROM post WHERE draft;\n.dump --data-only`,
  );
  expect(notice).toHaveBeenCalledWith(expect.stringContaining('a column that its table lacks'));
  notice.mockRestore();
  expect(await world.run('tagged-copy', schema + text + searchIn('search'))).toEqual({
    text: 'apple|1\n',
    error: '',
  });
});

test('--data-only rebuilds a complete index after its table is filled', async () => {
  const { text } = await world.run('complete', `${TABLES}${ROWS}${REBUILD}.dump --data-only`);
  expect((await world.run('complete-copy', TABLES + text + searchIn('search'))).text).toBe(
    'apple|1\nbanana|2\n',
  );
});

test('rows that wait for their parents are indexed too', async () => {
  const sql = `${TABLES.replace('draft', 'draft REFERENCES state')}
    CREATE TABLE state(id INTEGER PRIMARY KEY); INSERT INTO state VALUES(0), (1); ${ROWS}${REBUILD}VACUUM;\n`;
  const dump = (await world.run('parents', `${sql}.dump`)).text.replace(
    'PRAGMA foreign_keys=OFF;',
    '',
  );
  expect(await world.run('parents-copy', dump + searchIn('search'))).toEqual({
    text: 'apple|1\nbanana|2\n',
    error: '',
  });
});

test('an ordinary table that is named like a shadow table is not dropped', async () => {
  const sql =
    'CREATE TABLE docs_data(x); INSERT INTO docs_data VALUES(7); CREATE VIRTUAL TABLE docs USING fts5(a);';
  expect((await world.run('named', sql)).error).toContain('already exists');
  expect((await world.run('named', 'SELECT x FROM docs_data;')).text).toBe('7\n');
});
