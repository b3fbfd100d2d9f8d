// During a rolling upgrade, a Date keeps its guard, whether the client or the leader is of the previous release.
import { expect, test } from 'vitest';
import * as built from '../../dist/index.js';
import type { Database, InValue } from '../../src/index.ts';
import { directoryForTest } from '../support/temporary-directory.ts';
import { type BuiltRelease, buildRelease, PREVIOUS_RELEASE } from './earlier-releases.ts';

const AT = new Date('2027-03-01T09:00:00Z');
const REFUSED = { code: 'PARAMETERS' };
const TABLES = `
  create table session (expires text, created text default current_timestamp);
  create table token (expires text, created integer default (unixepoch()))`;

type Library = BuiltRelease['library'];
const current = built as unknown as Library;

async function olderLibrary(): Promise<Library> {
  return (await buildRelease(PREVIOUS_RELEASE, directoryForTest('older'))).library;
}

async function expectEarlierRules(db: Database, at: InValue): Promise<void> {
  await db.executeMultiple(TABLES);
  await db.execute('insert into token (expires) values (?)', [at]);
  expect(
    await db.query('select * from token where expires = ? order by created', [AT]),
  ).toHaveLength(1);
  await db.execute('delete from token where created < unixepoch(?)', [at]);
  const cleanUp = db.execute('delete from session where expires < ?', [at]);
  await expect(cleanUp).rejects.toMatchObject(REFUSED);
  const sql = 'update session set expires = ? where created < datetime(?)';
  const batch = db.batch([null, at].map((expires) => ({ sql, args: [expires, at] })));
  await expect(batch).rejects.toMatchObject(REFUSED);
}

test('an older leader checks the Dates and Instants of this client', async () => {
  await using node = await (await olderLibrary()).startNode({ temporary: true });
  await using db = current.connect({ servers: [node.address], database: 'app' });
  await expectEarlierRules(db, AT.toTemporalInstant());
});

test('this leader applies all of its rules to the Dates of an older client', async () => {
  await using node = await current.startNode({ temporary: true });
  await using db = (await olderLibrary()).connect({ servers: [node.address], database: 'app' });
  await expectEarlierRules(db, AT);
  await db.execute('delete from session where created < datetime(?)', [AT]);
  await expect(db.execute('delete from token where created < ?', [AT])).rejects.toMatchObject(
    REFUSED,
  );
});
