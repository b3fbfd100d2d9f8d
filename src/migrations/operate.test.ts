import { expect, test } from 'vitest';
import { deepStatement } from '../../test/support/deep-statements.ts';
import { longTest } from '../../test/support/long-test.ts';
import { Copy, story, undeclared } from '../../test/support/migrations/copies.ts';
import {
  asOperator,
  codeMigration,
  defineMigrations,
  operate,
  schemaStatus,
  sqlMigration,
} from './index.ts';

const ONE = sqlMigration('0001_a', 'create table a (x)', { kind: 'expand' });

test('an operator sees the state under every policy, and writes like every undeclared client', () =>
  story(91, async (world) => {
    const operator = world.client('operator').database('app');
    asOperator(operator);
    expect(await operator.query('select name from sqlite_schema')).toEqual([]);
    const copy = new Copy(world, 'a', defineMigrations({ entries: [ONE] }));
    await copy.schema.ready();
    const shell = world.client('shell').database('app');
    const policy = (value: string): Promise<void> =>
      operate(operator, {
        action: 'undeclared-policy',
        namespace: 'app',
        value,
        by: 'me',
        reason: '',
      });
    await operator.execute('insert into a (x) values (1)');
    await policy('refuse');
    await expect(shell.query('select x from a')).rejects.toMatchObject({
      code: 'SCHEMA_UNDECLARED',
    });
    expect(await operator.query('select x from a')).toEqual([{ x: 1 }]);
    expect(await schemaStatus(operator)).toMatchObject([{ version: 1 }]);
    await expect(operator.execute('delete from a')).rejects.toMatchObject({
      code: 'SCHEMA_UNDECLARED',
    });
    await policy('allow');
    expect(await shell.query('select x from a')).toEqual([{ x: 1 }]);
  }));

longTest('a migration that overflows the stack fails, and the status gives that reason (M40)', () =>
  story(92, async (world) => {
    const { schema, query } = deepStatement('inlined sums', 150);
    const deep = sqlMigration('0001_deep', `${schema} INSERT INTO result ${query}`, {
      kind: 'expand',
    });
    const copy = new Copy(world, 'a', defineMigrations({ entries: [deep] }));
    const reason = expect.stringContaining('0001_deep: the statement is nested too deeply');
    await expect(copy.schema.ready()).rejects.toMatchObject({
      code: 'MIGRATION_FAILED',
      outcome: 'rolled-back',
      message: reason,
    });
    const status = await schemaStatus(world.client('operator').database('app'));
    expect(JSON.stringify(status)).toEqual(reason);
  }),
);

longTest(
  "a migration loses no attempt when another database's statement overflows the stack (M40)",
  () =>
    story(93, async (world) => {
      const { schema, query } = deepStatement('inlined sums', 150);
      const other = undeclared(world, 'other');
      await other.executeMultiple(schema);
      let runs = 0;
      const innocent = codeMigration('0001_a', {
        revision: 1,
        kind: 'expand',
        run: async (tx) => {
          await tx.execute('CREATE TABLE a (x)');
          if (++runs > 5) return;
          const overflow = other.execute(`INSERT INTO result ${query}`);
          await expect(overflow).rejects.toMatchObject({ code: 'STATEMENT_TOO_DEEP' });
        },
      });
      await new Copy(world, 'a', defineMigrations({ entries: [innocent] })).schema.ready();
      expect(runs).toBe(6);
    }),
);
