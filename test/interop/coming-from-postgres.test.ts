// The manual's page for people who come from PostgreSQL, beside a real server.
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type QuorateNode, startNode } from '../../src/index.ts';
import { freePort } from '../support/processes/processes.ts';
import { PROGRAM, Program } from '../support/processes/program.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { POSTGRES_PROGRAMS, postgresProblem, startPostgres } from './postgres.ts';

const PAGE = readFileSync(new URL('../../docs/start/postgresql.md', import.meta.url), 'utf8');

/** Returns the cells of the page's table whose first heading is `heading`, without the backquotes around code. */
function tableOf(heading: string): string[][] {
  const table = PAGE.split('\n\n').find((block) => block.startsWith(`| ${heading} |`)) ?? '';
  const cellsOf = (line: string): string[] => line.slice(2, -2).replaceAll('`', '').split(' | ');
  return table.split('\n').slice(2).map(cellsOf);
}

const COLUMNS = tableOf('column');
const DIFFERENCES = tableOf('why');

test('the page has its tables', () => {
  expect(COLUMNS).not.toEqual([]);
  expect(DIFFERENCES).not.toEqual([]);
});

describe.skipIf(postgresProblem !== undefined)(
  `beside PostgreSQL (${postgresProblem ?? 'installed'})`,
  () => {
    const root = directoryForFile('coming-from-postgres');
    const data = directoryForFile('postgres');
    let postgres: Awaited<ReturnType<typeof startPostgres>>;
    let node: QuorateNode;

    const run = (program: string, ...args: string[]): string =>
      execFileSync(`${POSTGRES_PROGRAMS}/${program}`, args, {
        encoding: 'utf8',
        env: { PGCLIENTENCODING: 'UTF8' },
      });
    const psql = (sql: string, database = 'app'): string =>
      run('psql', '-XAt', `${postgres.url}/${database}`, '-c', sql).trim();
    const quorate = (command: string, ...args: string[]) =>
      new Program([process.execPath, PROGRAM, command, '-s', node.address, ...args]).finish();
    const answerOf = async (sql: string): Promise<string> =>
      String((await node.database('app').first(sql))?.[0]);

    beforeAll(async () => {
      postgres = await startPostgres(data);
      psql(
        `create database app template template0 locale_provider icu icu_locale 'en'`,
        'postgres',
      );
      psql(`create table t (${COLUMNS.map(([name, type]) => `${name} ${type}`)});
        insert into t values ('Ada', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', true, '{"a": 1}',
          '2099-01-01 12:00Z', '2099-01-01 12:00Z');
        insert into t (name) values ('Bob')`);
      node = await startNode({ dir: join(root, 'node'), address: `127.0.0.1:${await freePort()}` });
      await node.ready();
      const columns = COLUMNS.map(
        ([name, , value]) => `${name} ${value.startsWith("'") ? 'text' : 'integer'}`,
      );
      await node.database('app').executeMultiple(`create table t (${columns}) strict;
        insert into t values (${COLUMNS.map(([, , value]) => value)});
        insert into t (name) values ('Bob')`);
    });

    afterAll(async () => {
      await Promise.all([node?.close(), postgres?.stop()]);
    });

    test.each(DIFFERENCES)('%s', async (_why, statement, there, here, replacement) => {
      const printed = psql(statement).replace(/(?<=\.\d+?)0+$/, '');
      expect(printed === 't' ? 'true' : printed).toBe(there);
      expect(await answerOf(statement)).toBe(here);
      expect(here).not.toBe(there);
      expect(await answerOf(replacement)).toBe(there === 'true' ? '1' : there);
    });

    test('SQLite ignores the cast in $1::type', async () => {
      expect((await node.database('app').first('select $1::integer', ['07']))?.[0]).toBe('07');
    });

    test.each(['plain', 'custom'])('a dump in the %s format names the command', async (format) => {
      const file = join(root, format);
      run('pg_dump', `${postgres.url}/app`, `--format=${format}`, `--file=${file}`);
      for (const { code, stderr } of [
        await quorate('shell', 'dump', `.read ${file}`),
        await quorate('restore', '--only', 'dump', file),
        await quorate('import', 'dump', file, '--table', 't'),
      ]) {
        expect(stderr).toContain('quorate import DATABASE postgres://');
        expect(code).toBe(1);
      }
    });
  },
);
