import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { defineMigrations, planMigrations, sqlMigration, startNode } from 'quorate';
import { expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../support/processes/processes.ts';

const FIRST = sqlMigration(
  '0001_file',
  `create table file (id integer primary key, owner text, body text);
  with recursive s(i) as (select 1 union all select i + 1 from s where i < 2000)
  insert into file select i, 'ada', format('%01000d', i) from s`,
);

async function start(messages: string[] = []) {
  const dir = mkdtempSync(join(tmpdir(), 'quorate-dry-run-'));
  const node = await startNode({
    dir,
    address: `127.0.0.1:${await freePort()}`,
    limits: { rehearsalBytes: 65_536 },
    log: ({ message }) => messages.push(message),
  });
  onTestFinished(async () => {
    await node.close();
    rmSync(dir, { recursive: true, force: true });
  });
  return node;
}

test('a dry run that exceeds its memory reads back what it has written', async () => {
  const node = await start();
  const after = [
    { sql: "select 2000 - count(*) from file where body = format('%01000dx', id)" },
    { sql: "select * from pragma_integrity_check where integrity_check <> 'ok'" },
  ];
  const entries = [
    FIRST,
    sqlMigration('0002_body', "update file set body = body || 'x'"),
    sqlMigration('0003_owner', 'alter table file drop owner', { checks: { after } }),
  ];
  const [{ rehearsal }] = await planMigrations(
    node.database('app'),
    [defineMigrations({ entries })],
    { dryRun: true },
  );
  expect(rehearsal?.migrations).toMatchObject(entries.map(() => ({ outcome: 'applied' })));
});

test('the instance and the leader log a contract migration that fails', async () => {
  const messages: string[] = [];
  const node = await start(messages);
  const drop = sqlMigration('0002_drop', 'alter table file drop typo', { kind: 'contract' });
  node.database('app', { schema: { migrations: defineMigrations({ entries: [FIRST, drop] }) } });
  for (const line of [/0002_drop failed: .*typo/, /0002_drop was rolled back: .*typo/]) {
    await expect.poll(() => messages.join('\n'), { timeout: 60_000 }).toMatch(line);
  }
});
