import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { hasSqlite3, TRUSTING_SQLITE3 } from '../../../test/support/engine-pair.ts';
import { longTest } from '../../../test/support/long-test.ts';
import { directoryForFile } from '../../../test/support/temporary-directory.ts';
import { openDatabaseFile } from './database-file.ts';
import { refuseUnusableObjects } from './unusable-objects.ts';

const root = directoryForFile('schema');
let files = 0;

/** Returns the check's complaint about a database that the sqlite3 program has made; '' = none. */
async function judge(script: string): Promise<string> {
  const path = join(root, `${++files}.sqlite`);
  execFileSync('sqlite3', [path], {
    input: `${TRUSTING_SQLITE3}PRAGMA synchronous = OFF;\n${script}`,
  });
  const file = await openDatabaseFile('app', path, () => undefined);
  try {
    refuseUnusableObjects(file);
    return '';
  } catch (error) {
    expect(error).toMatchObject({ code: 'SCHEMA_UNUSABLE' });
    return String(error);
  } finally {
    await file.close();
  }
}

describe.skipIf(!hasSqlite3)('a file made by the sqlite3 program', () => {
  it('may use all features of this build of SQLite', async () => {
    const script = `PRAGMA auto_vacuum = FULL;
      CREATE TABLE p(a INTEGER PRIMARY KEY AUTOINCREMENT, b TEXT DEFAULT "word" CHECK(b <> "bad"), c AS (length(b)) STORED);
      CREATE TABLE w(a, b, PRIMARY KEY(a, b)) WITHOUT ROWID;
      INSERT INTO p(b) VALUES ('x'); CREATE INDEX i ON p(soundex(b)) WHERE b <> "nope"; ANALYZE;
      CREATE VIRTUAL TABLE f USING fts5(x); INSERT INTO f VALUES ('hello'); CREATE VIRTUAL TABLE r USING rtree(i, a, b);
      CREATE VIEW v AS SELECT "text" AS x, a, soundex(b) FROM p;
      CREATE TRIGGER g INSTEAD OF UPDATE ON v BEGIN UPDATE p SET b = new.x; END;
      CREATE TRIGGER h AFTER INSERT ON p BEGIN INSERT INTO f VALUES (new.b); DELETE FROM r; END;
      VACUUM;`;
    expect(await judge(script)).toBe('');
  });

  it('may have views and triggers with a missing table, which fail elsewhere too', async () => {
    const script = `CREATE TABLE t(a); CREATE VIEW v AS SELECT * FROM gone;
      CREATE TRIGGER h INSTEAD OF INSERT ON v BEGIN INSERT INTO t VALUES (new.a); END;
      CREATE TRIGGER g AFTER INSERT ON t BEGIN INSERT INTO gone VALUES (1); END;`;
    expect(await judge(script)).toBe('');
  });

  it('may have vector indexes, but only on 32-bit floats', async () => {
    const index = `PRAGMA writable_schema = ON; CREATE INDEX near ON t(v);
      UPDATE sqlite_schema SET sql = 'CREATE INDEX near ON t(libsql_vector_idx(v))' WHERE name = 'near';`;
    const shadow = 'CREATE TABLE near_shadow(index_key, data);';
    expect(await judge(`CREATE TABLE t(v F32_BLOB(2)); ${shadow} ${index}`)).toBe('');
    expect(await judge(`CREATE TABLE t(v F64_BLOB(2)); ${shadow} ${index}`)).toContain(
      'index near (vector index: unexpected vector column type: F64_BLOB(2)',
    );
  });

  it('is refused with the names of objects that need another build', async () => {
    const said = await judge(`CREATE TABLE t(a, b); CREATE VIRTUAL TABLE f USING fts4(x);
      CREATE TRIGGER good AFTER DELETE ON t BEGIN SELECT soundex(old.a); END;
      CREATE TRIGGER feeds AFTER INSERT ON t BEGIN INSERT INTO f VALUES (new.a); END;
      CREATE TRIGGER hashes AFTER UPDATE ON t BEGIN UPDATE t SET b = sha3(new.a); END;
      CREATE INDEX numbers ON t(a COLLATE uint);
      CREATE TABLE checked(a CHECK (a REGEXP 'x'));
      CREATE VIEW v AS SELECT a, median_of(b) FROM t;`);
    expect(said).toContain('table f (no such module: fts4)');
    expect(said).toContain('trigger feeds (it depends on f)');
    expect(said).toContain('trigger hashes (no such function: sha3)');
    expect(said).toContain('index numbers (no such collation sequence: uint)');
    expect(said).toContain('table checked (unsafe use of REGEXP()');
    expect(said).toContain('view v (no such function: median_of)');
    expect(said).not.toMatch(/good|f_content/);
  });

  it('is no database if its schema refers to a page that it does not have', async () => {
    const path = join(root, 'damaged.sqlite');
    const tables = Array.from({ length: 200 }, (_, i) => `CREATE TABLE t${i}(a);`);
    execFileSync('sqlite3', [path], { input: `BEGIN; ${tables.join('')} COMMIT;` });
    const bytes = readFileSync(path);
    // The rightmost child of page 1.
    bytes.writeUInt32BE(9_999, 108);
    writeFileSync(path, bytes);
    const file = await openDatabaseFile('app', path, () => undefined);
    expect(() => refuseUnusableObjects(file)).toThrow(
      expect.objectContaining({
        code: 'NOT_A_DATABASE',
        message: expect.stringMatching(
          /^the schema of .+ is damaged: it has an invalid reference to page 9999$/,
        ),
      }),
    );
    await file.close();
  });

  longTest('may have a schema of many pages, and definitions longer than a page', async () => {
    const tables = Array.from(
      { length: 500 },
      (_, i) => `CREATE TABLE t${i}(a, b /* ${'x'.repeat(i * 40)} */);`,
    );
    const script = `${tables.join('\n')} CREATE VIRTUAL TABLE last USING fts3(x);`;
    expect(await judge(script)).toContain('cannot run: table last (no such module: fts3).');
    expect(await judge(`.filectrl reserve_bytes 12\n${script} VACUUM;`)).toContain(
      'cannot run: table last (',
    );
  });
});
