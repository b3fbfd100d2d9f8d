// The commands that the errors of policies advise do what they promise.
import { expect, test } from 'vitest';
import { connect, defineMigrations, sqlMigration, startNode } from '../../../dist/index.js';
import { quorateInProcess } from '../../support/processes/program.ts';

test.each([
  ['DDL_REFUSED', 'ddl migrations-only', 'create table note (id)'],
  ['SCHEMA_UNDECLARED', 'undeclared read-only', 'insert into item values (1)'],
])('the command that %s advises lifts the policy', async (code, policy, sql) => {
  await using node = await startNode({ temporary: true });
  const entries = [sqlMigration('0001_item', 'create table item (id)')];
  await node
    .database('app', { schema: { migrations: defineMigrations({ entries }) } })
    .schema?.ready();
  const run = async (command: string): Promise<void> => {
    const args = [...command.split(' '), '-s', node.address, '-d', 'app'];
    expect(await quorateInProcess(args)).toMatchObject({ code: 0 });
  };
  await run(`migrate policy ${policy}`);
  await using tool = connect({ servers: [node.address], database: 'app' });
  const refusal = await tool.execute(sql).catch((error: unknown) => error);
  expect(refusal).toMatchObject({ code });
  await run(String(refusal).split('with quorate ')[1]);
  await tool.execute(sql);
});
