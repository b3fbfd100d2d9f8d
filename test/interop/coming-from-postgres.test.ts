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
  const cellsOf = (line: string): string[] =>
    line
      .slice(2, -2)
      .replaceAll('`', '')
      .split(' | ')
      .map((cell) => cell.replaceAll('\\|', '|'));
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
      psql(`create type priority as enum ('low', 'medium', 'high');
        create table t (${COLUMNS.map(([name, type]) => `${name} ${type}`)});
        insert into t values ('Ada', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', true, '{"a": 1}',
          '2099-01-01 12:00Z', '2099-01-01 12:00Z', 'high');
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

    const adviceFor = (sql: string): Promise<string> =>
      answerOf(sql).catch(({ message }) => message);

    test('the advice for date_trunc gives the same times, from strings and from numbers', async () => {
      const advice = await adviceFor("select date_trunc('day', added) from t");
      const [day, month, hour] = advice.match(/'%Y[^']*'/g) ?? [];
      const [, ofNumber] = /pass (time .*)$/.exec(advice) ?? [];
      const time = '2027-02-28T23:59:59.999+00:00';
      for (const [unit, format] of Object.entries({ day, month, hour })) {
        const there = psql(`select to_json(date_trunc('${unit}', '${time}'::timestamptz, 'UTC'))`);
        const expected = new Date(JSON.parse(there)).toISOString();
        expect(await answerOf(`select strftime(${format}, '${time}')`)).toBe(expected);
        const number = ofNumber.replace('time', String(Date.parse(time)));
        expect(await answerOf(`select strftime(${format}, ${number})`)).toBe(expected);
      }
    });

    test('the advice for || with jsonb gives the same JSON, or says how it differs', async () => {
      const advice = await adviceFor("select doc || '{}'::jsonb from t");
      const [set = '', append, patch] = advice.match(/json_\w+\(a, (?:b|.*?\))\)/g) ?? [];
      const there = (a: string, b: string) => JSON.parse(psql(`select '${a}'::jsonb || '${b}'`));
      const here = async (call: string, a: string, b: string) =>
        JSON.parse(
          await answerOf(`select ${call} from (select '${a}' as a, '${b}' as b, '${b}' as value)`),
        );
      const object = '{"key":{"x":1},"other":true}';
      for (const value of ['null', '"text"', 'false', '{"y":2}', '[1]']) {
        expect(await here(set, object, value)).toEqual(there(object, `{"key":${value}}`));
        expect(await here(append, '[0]', value)).toEqual(there('[0]', `[${value}]`));
      }
      const flat = '{"key":1,"new":"a"}';
      expect(await here(patch, object, flat)).toEqual(there(object, flat));
      expect(await here(patch, object, '{"key":{"y":2},"other":null}')).toEqual({
        key: { x: 1, y: 2 },
      });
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
