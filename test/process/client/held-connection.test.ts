import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { connect, type Database, type DatabaseConnection, startNode } from '../../../dist/index.js';
import {
  type LeaderAndFollower,
  startLeaderAndFollower,
} from '../../support/leader-and-follower.ts';
import { handOver } from '../../support/processes/members.ts';
import { freePort } from '../../support/processes/processes.ts';

/* What SQLite keeps on a connection, as applications meet it. */

const FAMILY = `DROP TABLE IF EXISTS child; DROP TABLE IF EXISTS parent;
  CREATE TABLE parent (id INTEGER PRIMARY KEY, name TEXT);
  CREATE TABLE child (id INTEGER PRIMARY KEY, parent INTEGER REFERENCES parent(id) ON DELETE CASCADE);
  INSERT INTO parent VALUES (1, 'a'), (2, 'b'); INSERT INTO child VALUES (10, 1), (11, 1), (12, 2);`;

/** SQLite's own way to change a table (https://sqlite.org/lang_altertable.html). */
const REBUILD = [
  'CREATE TABLE parent_new (id INTEGER PRIMARY KEY, name TEXT NOT NULL)',
  'INSERT INTO parent_new SELECT id, name FROM parent',
  'DROP TABLE parent',
  'ALTER TABLE parent_new RENAME TO parent',
];

let nodes: LeaderAndFollower;

beforeAll(async () => {
  nodes = await startLeaderAndFollower('held', true);
});

afterAll(() => nodes.close());

const children = async (db: Database): Promise<unknown> =>
  (await db.first<{ n: number }>('SELECT count(*) AS n FROM child'))?.n;

describe.each([
  ['of the leader', () => nodes.leader.database('shop')],
  ['of a follower', () => nodes.follower.database('shop')],
  ['elsewhere', () => connect({ servers: [nodes.follower.address], database: 'shop' })],
])('a program in the process %s', (_, open) => {
  it('rebuilds a table without losing the rows that refer to it', async () => {
    const db = open();
    await db.executeMultiple(FAMILY);
    await expect(db.execute('PRAGMA foreign_keys = OFF')).rejects.toMatchObject({
      code: 'SESSION_STATE',
      outcome: 'rolled-back',
    });
    {
      await using connection = await db.connection();
      await connection.execute('PRAGMA foreign_keys = OFF');
      await connection.batch(REBUILD);
      await connection.transaction(async (tx) => {
        for (const sql of REBUILD) await tx.execute(sql);
        expect(await tx.query('PRAGMA foreign_key_check')).toEqual([]);
      });
    }
    await db.executeMultiple(
      `PRAGMA foreign_keys = OFF; BEGIN; ${REBUILD.join('; ')}; COMMIT; DROP TABLE parent`,
    );
    expect(await children(db)).toBe(3);
    expect(await db.first('PRAGMA foreign_keys')).toEqual({ foreign_keys: 1 });
  });

  it('finds its temporary tables and counters, and nobody else does', async () => {
    const db = open();
    await db.executeMultiple(FAMILY);
    await using connection = await db.connection();
    await using other = await db.connection();
    await connection.execute('CREATE TEMP TABLE seen (id)');
    await connection.execute('INSERT INTO parent (name) VALUES (?)', ['c']);
    await connection.execute('INSERT INTO seen VALUES (last_insert_rowid())');
    expect(await connection.query('SELECT id, changes() AS changed FROM seen')).toEqual([
      { id: 3, changed: 1 },
    ]);
    await expect(other.query('SELECT * FROM seen')).rejects.toThrow('no such table: seen');
    expect(await other.first('SELECT last_insert_rowid() AS id')).toEqual({ id: 0 });
  });
});

it('a change of the leader ends connections, with or without settings', async () => {
  const db = connect({ servers: [nodes.leader.address], database: 'shop' });
  await using third = await startNode({
    dir: join(nodes.root, '3'),
    address: `127.0.0.1:${await freePort()}`,
    join: [nodes.leader.address],
  });
  await third.ready();
  const voters = async (): Promise<number> =>
    (await db.cluster.members()).filter(({ role }) => role === 'voter').length;
  await vi.waitFor(async () => expect(await voters()).toBe(3), { timeout: 30_000 });
  await db.executeMultiple(FAMILY);
  const connections: DatabaseConnection[] = [await db.connection(), await db.connection()];
  await connections[0]?.execute('PRAGMA foreign_keys = OFF');
  const before = await db.cluster.leader();
  await handOver(db);
  expect((await db.cluster.leader())?.id).not.toBe(before?.id);
  for (const connection of connections) {
    for (const sql of ['DROP TABLE parent', 'SELECT 1']) {
      await expect(connection.execute(sql)).rejects.toMatchObject({ code: 'CONNECTION_LOST' });
    }
  }
  expect(await children(db)).toBe(3);
  await using connection = await db.connection();
  expect(await connection.first('PRAGMA foreign_keys')).toEqual({ foreign_keys: 1 });
  await db.close();
});
