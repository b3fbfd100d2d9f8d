import { expect, it, vi } from 'vitest';
import { World } from '../../../../test/support/machine/world.ts';

/** Adds 50 pages. */
const ADD = `with recursive n(i) as (select 1 union all select i + 1 from n where i < 200)
  insert into t select randomblob(1000) from n`;

it('a VACUUM whose rows exceed a transaction is refused before SQLite begins it', () => {
  const strikes = vi.fn((_point: string, _sql: string) => false);
  const world = new World({ limits: { transactionBytes: 128 * 4096 }, faults: { strikes } });
  world.lead();
  for (const sql of ['create table t (body)', ADD, ADD, 'vacuum', ADD]) {
    world.run(sql);
    world.settle();
  }
  const hasVacuumed = (): boolean =>
    strikes.mock.calls.some(([point, sql]) => point === 'page' && sql === 'vacuum');
  expect(hasVacuumed()).toBe(true);
  strikes.mockClear();
  const request = world.statement('vacuum');
  world.settle();
  expect(world.end(request)).toMatchObject({
    failure: { code: 'TX_TOO_LARGE', message: expect.stringContaining('incremental_vacuum') },
  });
  expect(hasVacuumed()).toBe(false);
  world.run(ADD);
});
