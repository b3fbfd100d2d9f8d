import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { connect, type Database } from '../../src/index.ts';
import { lead, votersAmong } from '../support/processes/members.ts';
import { eventually, freePort, NodeProcess } from '../support/processes/processes.ts';
import { answerOf } from '../support/processes/program.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { buildCNode, interoperabilityRequired } from './peers.ts';

const root = directoryForFile('text-keys');
const cNode = join(root, 'c-node');
const missing = await buildCNode(cNode);
const nodes: NodeProcess[] = [];

const TABLE = "create table user (email text); insert into user values ('Jörg@example.org')";
const INDEX = 'create unique index user_email on user (quorate_casefold(email))';
const DEFINITIONS = [
  INDEX,
  'create view keys as select quorate_search_key(email) from user',
  'create view words as select quorate_search_words(email) from user',
  'create trigger folds after insert on user begin select "QUORATE_CASEFOLD"(new.email); end',
];
const PATIENT = { database: 'app', timeoutMs: 120_000 };
const SLOW = { timeout: 60_000 };

afterEach(async () => {
  await Promise.all(nodes.splice(0).map((node) => node.stop('SIGKILL')));
});

async function expectIndexWorks(db: Database): Promise<void> {
  const duplicate = db.execute("insert into user values ('JÖRG@EXAMPLE.ORG')");
  await expect(duplicate).rejects.toMatchObject({ code: 'SQLITE_CONSTRAINT' });
  expect(await db.query('pragma integrity_check')).toEqual([{ integrity_check: 'ok' }]);
}

test('a schema keeps its text keys through a failover and a restore', async () => {
  const ports = [await freePort(), await freePort(), await freePort()];
  const servers = ports.map((port) => `127.0.0.1:${port}`);
  const peers = ['--peers', servers.join()];
  nodes.push(...ports.map((port, i) => NodeProcess.inPlace(port, join(root, `n${i}`), peers)));
  await Promise.all(nodes.map((node) => node.start()));
  await votersAmong(servers.join(), 3);
  await using db = connect({ servers, ...PATIENT });
  await lead(db, servers[0]);
  await db.executeMultiple(TABLE);
  await eventually('the index', () => db.execute(INDEX));
  const backup = join(root, 'failover.sqlite');
  await db.backup(backup);

  await nodes[0].stop('SIGKILL');
  await eventually('a new leader', () =>
    db.execute("insert into user values ('Иван@example.org')"),
  );
  await nodes[0].start();
  await db.restore(backup);
  for (const server of servers) {
    await lead(db, server);
    await expectIndexWorks(db);
  }
});

test.skipIf(missing !== undefined && !interoperabilityRequired)(
  'while a C node is a member, the status names the tables with text keys, and no schema gets any (U1)',
  async () => {
    // C nodes send their heartbeats less often (S16).
    const timeout = ['--election-timeout', '3000'];
    const ours = NodeProcess.quorate(1, await freePort(), join(root, 'ours'), timeout);
    const theirs = NodeProcess.c(cNode, 2, await freePort(), join(root, 'theirs'), 200);
    nodes.push(ours, theirs);
    mkdirSync(theirs.directory);
    await Promise.all(nodes.map((node) => node.start()));
    await using db = connect({ servers: [ours.address], ...PATIENT });
    const report = async (): Promise<string> =>
      (await answerOf(['status', '-s', ours.address, '--json'])).said;
    await db.executeMultiple(`${TABLE}; ${INDEX}`);
    const backup = join(root, 'app.sqlite');
    await db.backup(backup);
    await db.cluster.add(2n, theirs.address);
    await expect
      .poll(report, SLOW)
      .toMatch(/runs C dqlite, which lacks quorate_casefold.* user in app/);
    expect((await answerOf(['status', '-s', ours.address])).code).not.toBe(0);
    await expectIndexWorks(db);

    await db.execute('drop index user_email');
    await expect.poll(report, SLOW).not.toContain('lacks quorate_casefold');
    for (const sql of DEFINITIONS) await expect(db.execute(sql)).rejects.toThrow(theirs.address);
    await expect(db.restore(backup)).rejects.toThrow(theirs.address);
    await expect(db.restore(backup, { tables: ['user'] })).rejects.toThrow(theirs.address);

    await db.cluster.remove(2n);
    for (const sql of DEFINITIONS) await eventually(sql, () => db.execute(sql));
    await db.executeMultiple('drop index user_email; drop view keys; drop trigger folds');
    await db.cluster.add(2n, theirs.address);
    await expect.poll(report, SLOW).toMatch(/quorate_search_words\(\)\. [^"]*: words in app\./);
  },
);
