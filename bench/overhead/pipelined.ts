import { deepStrictEqual, rejects } from 'node:assert';
import type { Database, QuorateNode } from 'quorate';
import type { Build } from '../servers/build.ts';
import { PIPELINED_KINDS } from './pipelined-kinds.ts';
import { type Execute, series } from './scenario.ts';

const CALLERS = 16;
const TABLES = `CREATE TABLE account (id INTEGER PRIMARY KEY, total INTEGER);
  CREATE TABLE note (id INTEGER PRIMARY KEY, account INTEGER REFERENCES account, text TEXT)`;

let databases = 0;

async function newDatabase(
  node: QuorateNode,
  build: Build,
  declaresMigrations: boolean,
): Promise<Database> {
  const { defineMigrations, sqlMigration }: typeof import('quorate') = await import(build.module);
  const entries = [sqlMigration('0001_tables', TABLES, { kind: 'expand' })];
  const declared = declaresMigrations
    ? { schema: { migrations: defineMigrations({ entries }) } }
    : {};
  const database = node.database(`app-${databases++}`, { pipelined: true, ...declared });
  await (declaresMigrations ? database.schema?.ready() : database.executeMultiple(TABLES));
  await database.execute(`${series(CALLERS)} INSERT INTO account SELECT i, 0 FROM n`);
  return database;
}

async function book(execute: Execute, number: number): Promise<void> {
  const account = number % CALLERS;
  await execute('SELECT total FROM account WHERE id = ?', [account]);
  await execute('INSERT INTO note (account, text) VALUES (?, ?)', [account, `note ${number}`]);
  await execute('UPDATE account SET total = total + ? WHERE id = ?', [number, account]);
}

/** Runs `count` transactions of a kind. Throws if one ends otherwise than it should, or if the data is wrong. */
export async function transactionsPerEntry(
  node: QuorateNode,
  build: Build,
  row: string,
  count: number,
): Promise<number> {
  const { prepare, failsEvery, declaresMigrations = false } = PIPELINED_KINDS[row];
  const database = await newDatabase(node, build, declaresMigrations);
  const transact = await prepare(database, build);
  const expected = { notes: 0, total: 0 };
  let begun = 0;
  const caller = async (): Promise<void> => {
    while (begun < count) {
      const number = ++begun;
      const outcome = transact((execute) => book(execute, number), number);
      if (failsEvery !== undefined && number % failsEvery === 0) {
        await rejects(outcome, /UNIQUE/);
        continue;
      }
      await outcome;
      expected.notes++;
      expected.total += number;
    }
  };
  const before = await node.status();
  await Promise.all(Array.from({ length: CALLERS }, caller));
  const after = await node.status();
  const stored = await database.first(
    'SELECT (SELECT count(*) FROM note) AS notes, sum(total) AS total FROM account',
  );
  deepStrictEqual({ ...stored }, expected);
  await database.close();
  return expected.notes / (after.lastIndex - before.lastIndex);
}
