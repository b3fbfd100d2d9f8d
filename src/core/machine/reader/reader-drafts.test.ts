import { expect, test } from 'vitest';
import { ReaderWorld, rowsOf, World } from '../../../../test/support/machine/world.ts';
import { decodeDraftAnswer, encodeSteps } from '../../../common/drafts/index.ts';

const SESSIONS = Array.from({ length: 20 }, (_, i) => -1 - i);

/** Returns a function that runs a statement in each of 20 drafts, on a reader with memory for 6 copies of the table. */
function inDrafts(): (sql: string) => string[] {
  const world = new World();
  world.lead();
  world.run(`create table t as with recursive n (i) as (select 1 union all select i + 1 from n where i < 250)
    select zeroblob(4000) as x from n`);
  world.settle();
  world.settle();
  const reader = new ReaderWorld(world.machine.directory, world.clock, 0, {
    engineBytes: 8 * 2 ** 20,
  });
  const parameters = { kind: 'positional', values: [] } as const;
  return (sql) =>
    SESSIONS.map((session) => {
      const steps = encodeSteps([{ sql, parameters, rows: 'send', format: 'extension' }]);
      const request = reader.submit(
        { action: 'draft', begins: false, steps, label: '', ageMs: 0 },
        { session },
      );
      const [[[answer]]] = rowsOf(reader.answers.get(request) ?? []);
      return decodeDraftAnswer(answer as Uint8Array).kind;
    });
}

test('idle drafts give up what they have only read, and go on without being built again', () => {
  const run = inDrafts();
  expect(new Set(run('select max(x) from t'))).toEqual(new Set(['ran']));
  expect(new Set(run('insert into t values (1)'))).toEqual(new Set(['ran']));
});

test('the oldest idle drafts give up their changed pages, so that no new one takes the write lock', () => {
  const run = inDrafts();
  expect(new Set(run('update t set x = zeroblob(3999)'))).toEqual(new Set(['ran']));
  const next = run('select 1');
  expect([next[0], next.at(-1)]).toEqual(['gone', 'ran']);
});
