import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { DropInProject } from '../support/processes/drop-in-project.ts';
import { freePort, NodeProcess } from '../support/processes/processes.ts';
import { buildCNode, interoperabilityRequired } from './peers.ts';
import { runDropIn } from './samples/features.ts';

const project = new DropInProject().link();
const cNode = join(project.root, 'c-node');
const missing = await buildCNode(cNode);
const leader = NodeProcess.c(cNode, 1, await freePort(), join(project.root, 'leader'));
const run = (code: string) => runDropIn('quorate/register', project.root, leader.address, code);

afterAll(async () => {
  await leader.stop('SIGKILL');
  rmSync(project.root, { recursive: true, force: true });
});

describe.skipIf(missing !== undefined && !interoperabilityRequired)(
  'quorate/register on a C node',
  () => {
    beforeAll(async () => {
      mkdirSync(leader.directory);
      await leader.start();
    });

    test('get fetches one row, although the leader cannot be told to stop there', async () => {
      const printed = await run(`
    const db = new (require('better-sqlite3'))('first.db');
    const queries = ['WITH n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n) SELECT i FROM n; -- endless', 'VALUES (2), (3)'];
    console.log(JSON.stringify(queries.map((sql) => db.prepare(sql).pluck().get())));`);
      expect(printed).toEqual([1, 2]);
    });

    test('counters and columns are known, although the leader neither takes nor describes them', async () => {
      const printed = await run(`
    const db = new (require('better-sqlite3'))('counters.db');
    db.exec('CREATE TABLE t (id INTEGER PRIMARY KEY); INSERT INTO t VALUES (6), (7)');
    const next = () => {
      db.exec('INSERT INTO t VALUES (last_insert_rowid() + 10)');
      return db.prepare('SELECT last_insert_rowid()').get()['last_insert_rowid()'];
    };
    const ids = [next(), db.transaction(next)(), db.exec('PRAGMA foreign_keys = OFF') && next(), db.transaction(next)()];
    console.log(JSON.stringify([...ids, ...db.prepare('SELECT id AS a FROM t WHERE id = ?').columns()]));`);
      const column = { name: 'a', column: 'id', table: 't', database: 'main', type: 'INTEGER' };
      expect(printed).toEqual([17, 27, 37, 47, column]);
    });
  },
);
