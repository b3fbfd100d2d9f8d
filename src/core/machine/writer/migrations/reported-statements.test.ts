import { expect, test } from 'vitest';
import { ManualClock } from '../../../../../test/support/machine/world.ts';
import type { Presence } from '../../../../common/migration-rules/index.ts';
import { ReportedStatements } from './reported-statements.ts';

test("a token that reports without end loses its own statements, and no other's migration waits (S21)", () => {
  const clock = new ManualClock();
  const reported = new ReportedStatements(clock, () => false);
  const report = (database: string, release: string, sql: string) =>
    reported.add(
      { database },
      { id: release, kind: 'client', boot: release, release },
      '',
      { all: true, texts: [{ sql, ageMs: 0 }] },
      { holder: 'token', databases: database, readOnly: false, tenant: database },
    );
  const releasesOf = (database: string) =>
    reported.of(database, {} as Presence, () => true).map(({ release }) => release);
  clock.advance(60_000);
  report('quiet', 'only', 'select 1');
  const long = `select '${'x'.repeat(900_000)}'`;
  for (let release = 0; release < 100; release++) report('greedy', `${release}`, long);
  expect(releasesOf('quiet')).toEqual(['only']);
  expect(releasesOf('greedy')).toEqual(Array.from({ length: 17 }, (_, at) => `${83 + at}`));
  expect(['quiet', 'greedy'].map((name) => reported.isAwaited(name, '0'))).toEqual([false, true]);
});
