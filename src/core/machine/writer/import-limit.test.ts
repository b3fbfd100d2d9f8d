import { expect, test } from 'vitest';
import { packed } from '../../../../test/support/batches.ts';
import { World } from '../../../../test/support/machine/world.ts';

test.each([
  { imports: true, token: '', code: 'done' },
  { imports: true, token: 'tenant', code: 'TX_ABORTED' },
  { imports: false, token: '', code: 'TX_ABORTED' },
])('only an import without a token outlasts the time limit: %j', ({ imports, token, code }) => {
  const world = new World({ limits: { transactionTotalMs: 100 } });
  world.lead();
  world.run('create table t(x)');
  const options = { session: 1, token };
  world.run('begin immediate', [], options);
  for (let i = 0; i < 3; i++) {
    const parameters = { kind: 'positional', values: [i] } as const;
    const statements = packed([{ sql: 'insert into t values(?)', parameters }]);
    world.submit({ action: 'batch', statements, mode: 'write', imports }, options);
    world.clock.advance(60);
    world.collect();
  }
  expect(world.code(world.statement('commit', [], options))).toBe(code);
});
