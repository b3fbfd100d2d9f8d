// The manual's recipe for moving data from PostgreSQL, with each row of its table of date formats.
import { execFileSync } from 'node:child_process';
import { copyFileSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import process from 'node:process';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type QuorateNode, startNode } from '../../../src/index.ts';
import {
  generatePrismaClient,
  installPackages,
  ORM_PACKAGES,
} from '../../support/processes/packages.ts';
import { freePort } from '../../support/processes/processes.ts';
import { PROGRAM, Program } from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';
import { POSTGRES_PROGRAMS, postgresProblem, startPostgres } from '../postgres.ts';
import { SHOPS } from './shops.mjs';

const PAGE = readFileSync(new URL('../../../docs/start/postgresql.md', import.meta.url), 'utf8');
const [EXPORT, IMPORT, UPDATE] = [...PAGE.matchAll(/^(?:psql|quorate shell) .*?"(.*)"$/gm)].map(
  ([, command]) => command,
);
const TIMES = ['08:59:59', '09:00:00', '10:30:00.25', '12:00:00', '12:00:01', '23:59:59.999'];
const [FROM, TO] = ['2027-03-01T09:00:00Z', '2027-03-01T12:00:00Z'];

describe.skipIf(postgresProblem !== undefined)(
  `dates from PostgreSQL (${postgresProblem ?? 'installed'})`,
  () => {
    const root = directoryForFile('moved-dates');
    const data = directoryForFile('postgres');
    let postgres: Awaited<ReturnType<typeof startPostgres>>;
    let node: QuorateNode;

    const psql = (command: string) =>
      execFileSync(
        `${POSTGRES_PROGRAMS}/psql`,
        ['-XAt', `${postgres.url}/postgres`, '-c', command],
        {
          cwd: root,
          encoding: 'utf8',
          env: { PGTZ: 'Asia/Kolkata' },
        },
      );

    beforeAll(async () => {
      const packages = ['--ignore-scripts', ...ORM_PACKAGES];
      expect(await installPackages(root, packages)).toMatchObject({ code: 0 });
      copyFileSync(new URL('schema.prisma', import.meta.url), join(root, 'schema.prisma'));
      expect(await generatePrismaClient(root)).toMatchObject({ code: 0 });
      postgres = await startPostgres(data);
      const rows = TIMES.map((time, id) => `(${id}, 'lamp', true, 1.5, '2027-03-01 ${time}Z')`);
      psql(`create table item (id int, name text, active boolean, price money, added timestamptz);
      insert into item values ${rows.join()}`);
      node = await startNode({ dir: join(root, 'node'), address: `127.0.0.1:${await freePort()}` });
      await node.ready();
    });

    afterAll(async () => {
      await node.close();
      await postgres.stop();
    });

    test.each([
      ['Kysely', 'kysely', undefined],
      ['Prisma', 'prisma', undefined],
      ['TypeORM', 'typeorm', undefined],
      ['Sequelize', 'sequelize', undefined],
      ['Knex', 'knex', undefined],
      ["Drizzle's `timestamp_ms`", 'drizzle', 'timestamp_ms'],
      ["Drizzle's `timestamp` ", 'drizzle', 'timestamp'],
    ])('%s finds the rows that PostgreSQL finds', async (label, orm, mode) => {
      const line = PAGE.split('\n').find((each) => each.startsWith('|') && each.includes(label));
      const [, place, conversion] = /\| the (UPDATE|`select`) \| `(.*)` \|$/.exec(line ?? '') ?? [];
      const isText = place === 'UPDATE';
      const database = node.database(mode ?? orm);
      await database.execute(`create table item (id integer primary key, name text, active integer,
      cents integer, added ${isText ? 'datetime' : 'integer'})`);
      psql(isText ? EXPORT : EXPORT.replace(/added::.* as added/, `${conversion} as added`));
      const shell = [process.execPath, PROGRAM, 'shell', '-s', node.address, database.name, IMPORT];
      expect(await new Program(shell, { cwd: root }).finish()).toMatchObject({ code: 0 });
      if (isText) await database.execute(UPDATE.replace(/'.*'/, `'${conversion}'`));

      const options = { database, settleOutcomes: false, transaction: { mode: 'write' } } as const;
      const shop = await SHOPS[orm](options, createRequire(`${root}/`));
      const found = await shop.addedBetween(new Date(FROM), new Date(TO), mode);
      await shop.close();
      const time = `date_trunc('${mode === 'timestamp' ? 'second' : 'milliseconds'}', added)`;
      const expected = psql(`select id, (extract(epoch from ${time}) * 1000)::bigint from item
      where added between '${FROM}' and '${TO}' order by id`);
      expect(found).toHaveLength(3);
      expect(found.map(({ id, added }) => `${id}|${new Date(added).getTime()}\n`).join('')).toBe(
        expected,
      );
    });
  },
);
