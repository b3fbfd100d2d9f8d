import { afterEach, expect, it } from 'vitest';
import { IS_FULL_RUN } from '../../support/full-run.ts';
import { Program } from '../../support/processes/program.ts';
import { type Release, Service } from './rollout/service.ts';

/*
 * Three copies of a service are replaced one after another under load, each as soon as `/readyz` of the one before says so, and requests go to those whose
 * `/serving` does. Whatever a release brings, two copies serve at every moment.
 */

/** Rows of each batch of the backfill, one a second: with 3 it takes more than a minute. */
const BATCH_ROWS = 50;

afterEach(() => Program.killAll());

const FIRST = {
  '0001_user': 'create table user (id integer primary key, name text, old text, email text);',
};

function release(version: string, files: Readonly<Record<string, string>> = {}): Release {
  return {
    version,
    files: { ...FIRST, ...files },
    add: 'insert into user (id, name) values (?1, ?2)',
    find: 'select name from user where id = ?1',
  };
}

const fill = `-- quorate: kind=data
-- quorate: table=user
-- quorate: key=id
-- quorate: rows=${BATCH_ROWS}
-- quorate: pauseMs=1000
update user set email = name || '@example.org' where id > :after and id <= :upto and email is null;`;

it.runIf(IS_FULL_RUN)('a release with a backfill and a contract', async () => {
  const service = await Service.start(release('1'));
  const drop = '-- quorate: kind=contract\nalter table user drop column old;';
  const add = 'alter table user add column phone text;';
  const next = release('2', { '0002_phone': add, '0003_fill': fill, '0004_drop': drop });
  const began = performance.now();
  expect(await service.rollOut(next)).toEqual({ replaced: 3, why: '' });
  console.log(`replaced after ${Math.round((performance.now() - began) / 1000)} s`);
  await service.end();
  expect(service.failures).toEqual([]);
  expect([service.fewest, service.dips]).toEqual([2, [expect.any(String)]]);
});

it('a release whose migration fails stops at its first copy, and the others serve on', async () => {
  const service = await Service.start(release('1'));
  const text = `create table person (name text primary key);
    insert into person select name from user;`;
  const next = release('2', { '0002_person': `-- quorate: kind=expand\n${text}` });
  const { replaced, why } = await service.rollOut(next);
  expect(replaced).toBe(1);
  expect(why).toMatch(/^503 app: .*UNIQUE constraint failed: person.name/);
  await service.end();
  expect(service.failures).toEqual([]);
  expect([service.fewest, service.dips]).toEqual([2, [expect.any(String)]]);
});

it.runIf(IS_FULL_RUN)(
  'a release that breaks older code goes through, unless it would fail: then older copies serve on',
  async () => {
    const service = await Service.start(release('1'));
    const unique = { '0002_name': 'create unique index user_name on user (name);' };
    const failing = release('2', unique);
    const { replaced, why } = await service.rollOut(failing);
    expect(replaced).toBe(1);
    expect(why).toMatch(
      /^503 app: .*would fail, so keep the older instances running.*UNIQUE constraint/,
    );
    expect([service.fewest, service.failures]).toEqual([2, []]);

    const breaking = '-- quorate: kind=breaking\nalter table user drop column old;';
    const good = release('2', { '0002_old': breaking });
    expect(await service.rollOut(good)).toEqual({ replaced: 3, why: '' });
    await service.serve();
    await service.end();
  },
);
