import { setTimeout as sleep } from 'node:timers/promises';
import { connect, defineMigrations, type SchemaEvent, sqlMigration } from 'quorate';
import { expect, onTestFinished, test } from 'vitest';
import { IS_FULL_RUN } from '../../support/full-run.ts';
import { caughtUp } from '../../support/processes/members.ts';
import { eventually } from '../../support/processes/processes.ts';
import { startThreeProcesses } from '../../support/processes/three-processes.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

const root = directoryForFile('online-elections');
const ROWS = IS_FULL_RUN ? 1_000_000 : 20_000;
const FILL_ROWS = 20_000;
const TERM_MS = 10_000;
/** A small table may be copied within one such term. So the first leader is killed when this many rows are copied. */
const FIRST_TERM_ROWS = ROWS / 4;
const WRITE_PAUSE_MS = 20;

const COLUMNS = '(id integer primary key, mail text, visits int not null default 0, bio text)';
const TABLE = sqlMigration('1_user', `create table user ${COLUMNS}`);
const REBUILD = `create table new_user ${COLUMNS};
  insert into new_user select id, mail, visits, bio from user;
  drop table user; alter table new_user rename to user; create index by_mail on user (mail)`;
const INSERT = `with recursive n(i) as (select 1 union all select i + 1 from n limit ?)
  insert into user (mail, bio) select hex(randomblob(8)), printf('%-150s.', hex(randomblob(30))) from n`;
const VISIT = 'update user set visits = visits + 1, mail = hex(randomblob(8)) where id = ?';

test('an online rebuild ends beside writers, although its leader is killed every ten seconds (ML5)', async () => {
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
  for (let rows = 0; rows < ROWS; rows += FILL_ROWS) await old.execute(INSERT, [FILL_ROWS]);

  const over = new AbortController();
  const pause = (ms: number) => sleep(ms, undefined, { signal: over.signal }).catch(() => {});
  /** Returns how often the write was acknowledged, and how often it was sent. */
  const repeat = async (write: () => Promise<unknown>) => {
    const times = { acknowledged: 0, sent: 0 };
    for (; !over.signal.aborted; await pause(WRITE_PAUSE_MS)) {
      times.sent++;
      await write().then(
        () => times.acknowledged++,
        () => {},
      );
    }
    return times;
  };
  const visits = repeat(() => old.execute(VISIT, [1 + Math.floor(Math.random() * ROWS)]));
  const inserts = repeat(() => old.execute(INSERT, [1]));

  const done: number[] = [];
  let kills = 0;
  const killLeaders = async (): Promise<void> => {
    while (!over.signal.aborted && (done.at(-1) ?? 0) < FIRST_TERM_ROWS) await pause(10);
    while (!over.signal.aborted) {
      const term = pause(TERM_MS);
      const { address } = await eventually('a leader', () => old.cluster.leader());
      const leader = nodes[servers.indexOf(address)];
      await leader.stop('SIGKILL');
      kills++;
      await leader.start();
      await caughtUp(address);
      await term;
    }
  };
  const killing = killLeaders();
  const deploy = (stallMs: number) =>
    open([TABLE, sqlMigration('2_rebuild', REBUILD, { kind: 'expand', stallMs })], (event) => {
      if (event.kind === 'batch') done.push(event.done);
    });
  // No host does this within 1 ms, so it goes online. It stays so with a limit that a busy host can keep.
  let fresh = deploy(1);
  try {
    await eventually('a batch', async () => done.at(0), 120_000);
    await fresh.close();
    fresh = deploy(10_000);
    await fresh.schema?.ready();
  } finally {
    over.abort();
    await Promise.all([visits, inserts, killing]);
  }

  expect(kills).toBeGreaterThan(0);
  expect(done).toEqual(done.toSorted((a, b) => a - b));
  const [found] = await fresh.query(
    `select count(*) - ${ROWS} as inserts, sum(visits) as visits from user`,
  );
  for (const [count, { acknowledged, sent }] of [
    [found.inserts, await inserts],
    [found.visits, await visits],
  ] as const) {
    expect(count).toBeGreaterThanOrEqual(acknowledged);
    expect(count).toBeLessThanOrEqual(sent);
  }
  expect(await fresh.query('pragma integrity_check')).toEqual([{ integrity_check: 'ok' }]);
}, 900_000);
