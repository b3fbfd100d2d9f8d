import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { hasSqlite3 } from '../../test/support/engine-pair.ts';
import { directoryForFile } from '../../test/support/temporary-directory.ts';
import { openDatabaseFile } from '../backups/files/database-file.ts';
import { type Database, databaseHandleOf, sendRestore } from '../client/index.ts';
import { LIMITS } from '../common/base/index.ts';
import { InternalSql } from '../core/engine/index.ts';
import { contentDigest } from '../core/machine/index.ts';
import { filePages } from '../core/pages/index.ts';
import { withEngine } from '../host/index.ts';
import { defineMigrations, sqlMigration } from '../migrations/public.ts';
import { connect, type QuorateNode, startNode } from './index.ts';

const root = directoryForFile('restore-guards');
let node: QuorateNode;
let names = 0;

beforeAll(async () => {
  node = await startNode({ temporary: true });
});
afterAll(() => node.close());

describe('a restore that expects the content of a backup', () => {
  const FIRST = sqlMigration(
    '0001',
    `create table t (id integer primary key autoincrement, x);
     create table keyed (k text primary key, v) without rowid;
     create virtual table found using fts5 (text);
     insert into t (x) values (1), (zeroblob(20000));`,
  );
  const instance = async (name: string, release: string, entries = [FIRST]) => {
    const schema = { migrations: defineMigrations({ entries }), release };
    const db = await connect({ servers: [node.address], database: name, schema });
    await db.schema?.ready();
    await db.close();
  };

  /** Resolves to 'restored', or to the code of the refusal. */
  async function restoreAfter(meanwhile: (db: Database) => Promise<unknown>): Promise<string> {
    const name = `db-${++names}`;
    await instance(name, 'first');
    const db = node.database(name);
    const path = join(root, name);
    await db.backup(path);
    const source = await openDatabaseFile(name, path, () => undefined);
    const expectedContent = withEngine((engine) => {
      const connection = engine.open(filePages(source.pages, source.readPage), { readOnly: true });
      return contentDigest(new InternalSql(connection));
    });
    await meanwhile(db);
    const request = { database: name, source, replaces: true, tables: [], expectedContent };
    return await sendRestore(databaseHandleOf(db), request)
      .then(
        () => 'restored',
        (error) => `${error.code}, ${error.outcome}`,
      )
      .finally(() => source.close());
  }

  test.each([
    'insert into t (x) values (3)',
    'update t set x = 2 where id = 1',
    "update t set x = cast(zeroblob(19999) || x'01' as blob) where id = 2",
    'delete from t',
    "insert into keyed values ('a', 1)",
    "insert into found values ('a')",
    "update sqlite_sequence set seq = 9 where name = 't'",
    'create index by_x on t (x)',
    'create view v as select 1',
    'pragma user_version = 3',
  ])('is refused after %s', async (sql) => {
    expect(await restoreAfter((db) => db.execute(sql))).toBe('DATABASE_CHANGED, rolled-back');
  });

  test('is refused after a migration, and after the database was deleted', async () => {
    const entries = [FIRST, sqlMigration('0002', 'update t set x = 0 where false')];
    expect(await restoreAfter((db) => instance(db.name, 'second', entries))).toMatch(/CHANGED/);
    expect(await restoreAfter((db) => db.deleteDatabase())).toMatch(/CHANGED/);
  });

  test('goes ahead after locks, statistics and the start of an instance', async () => {
    const outcome = await restoreAfter(async (db) => {
      await db.lock('a', {}, (lock) => lock.execute('select 1'));
      await db.execute('analyze');
      await instance(db.name, 'second');
    });
    expect(outcome).toBe('restored');
  });
});

describe.skipIf(!hasSqlite3)('a file of another program', () => {
  function fileWith(...lengths: number[]): string {
    const path = join(root, `file-${++names}`);
    const rows = lengths.map((length) => `(zeroblob(${length}))`);
    execFileSync('sqlite3', [path, `create table scan (body); insert into scan values ${rows}`]);
    return path;
  }

  test('is refused if a value could not be read afterwards', async () => {
    const db = node.database('too-large');
    await expect(db.restore(fileWith(10, LIMITS.valueBytes + 1))).rejects.toThrow(
      /has a row of 64.* MiB in scan, which is too large/,
    );
    expect(await node.cluster.databases('too-large')).toEqual([]);
  });

  test('is restored if only its rows together exceed that limit', async () => {
    const db = node.database('large');
    await db.restore(fileWith(LIMITS.valueBytes - 100, 5000));
    expect(await db.query('select hex(substr(body, -1)) as last from scan')).toEqual([
      { last: '00' },
      { last: '00' },
    ]);
  });
});
