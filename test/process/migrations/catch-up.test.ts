import { setTimeout as sleep } from 'node:timers/promises';
import { connect, defineMigrations, type SchemaEvent, sqlMigration } from 'quorate';
import { expect, onTestFinished, test } from 'vitest';
import { lead } from '../../support/processes/members.ts';
import { eventually } from '../../support/processes/processes.ts';
import { answerOf } from '../../support/processes/program.ts';
import { startThreeProcesses } from '../../support/processes/three-processes.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

const root = directoryForFile('catch-up');
const FIRST_ROWS = 6_000;
const ROWS_AT_ONCE = 30;
const HOLD_MS = 50;
const TABLE = sqlMigration('1_visit', 'create table visit (id integer primary key, session, url)');
const INDEX = 'create index by_url on visit (url)';
const INSERT = `with recursive n(i) as (select 1 union all select i + 1 from n limit ?)
  insert into visit (session, url) select hex(randomblob(16)), hex(randomblob(50)) from n`;

test('an online index ends beside inserts, under two leaders that run a quarter of the time (ML5)', async () => {
  const nodes = await startThreeProcesses(root);
  const servers = nodes.map(({ address }) => address);
  const open = (entries: (typeof TABLE)[], onEvent?: (event: SchemaEvent) => void) => {
    const schema = { migrations: defineMigrations({ entries }), onEvent };
    const db = connect({ servers, database: 'app', schema, timeoutMs: 60_000, log() {} });
    onTestFinished(() => db.close({ graceMs: 0 }));
    return db;
  };
  const old = open([TABLE]);
  await old.schema?.ready();
  await old.execute(INSERT, [FIRST_ROWS]);
  await lead(old, servers[0]);

  let [slow, isOver, rows, doubtful] = [nodes[0], false, FIRST_ROWS, 0];
  const throttle = async (): Promise<void> => {
    for (; !isOver; await sleep(25)) await slow.freezeFor(75);
  };
  const write = async (): Promise<void> => {
    while (!isOver) {
      const inserted = old.transaction(async (tx) => {
        await tx.execute(INSERT, [ROWS_AT_ONCE]);
        await sleep(HOLD_MS);
      });
      await inserted.then(
        () => (rows += ROWS_AT_ONCE),
        () => (doubtful += ROWS_AT_ONCE),
      );
    }
  };
  const load = [throttle(), write(), write()];
  const done: number[] = [];
  const deploy = (stallMs: number) =>
    open([TABLE, sqlMigration('2_index', INDEX, { kind: 'expand', stallMs })], (event) => {
      if (event.kind === 'batch') done.push(event.done);
    });
  // No host does this within 1 ms, so it goes online. It stays so with a limit that a busy host can keep.
  const first = deploy(1);
  let fresh = first;
  try {
    await eventually('a batch', async () => done.at(0), 120_000);
    await first.close();
    fresh = deploy(10_000);
    await eventually('copied rows', async () => done.find((each) => each > 0), 120_000);
    await lead(old, servers[1]);
    slow = nodes[1];
    const { said } = await answerOf(['migrate', 'status', '-s', servers.join(), '-d', 'app']);
    expect(said).toMatch(/2_index: .*\d+ rows copied online, about \d+ left to|next: nothing/);
    await fresh.schema?.ready();
  } finally {
    isOver = true;
    await Promise.all(load);
  }
  expect(done).toEqual(done.toSorted((a, b) => a - b));
  const [{ n }] = await fresh.query('select count(*) as n from visit indexed by by_url');
  expect(n).toBeGreaterThanOrEqual(rows);
  expect(n).toBeLessThanOrEqual(rows + doubtful);
  expect(await fresh.query('pragma integrity_check')).toEqual([{ integrity_check: 'ok' }]);
}, 600_000);
