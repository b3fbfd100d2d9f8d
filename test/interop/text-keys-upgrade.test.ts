import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { afterEach, expect, onTestFinished, test } from 'vitest';
import { connect, type Database } from '../../src/index.ts';
import { DropInProject } from '../support/processes/drop-in-project.ts';
import { caughtUp, lead } from '../support/processes/members.ts';
import { eventually, freePort, NodeProcess } from '../support/processes/processes.ts';
import { answerOf, Program } from '../support/processes/program.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { buildRelease, RELEASE_0_6, RELEASE_0_7 } from './earlier-releases.ts';
import { buildCNode, interoperabilityRequired } from './peers.ts';

const root = directoryForFile('text-keys-upgrade');
const cNode = join(root, 'c-node');
const missing = await buildCNode(cNode);
const nodes: NodeProcess[] = [];

const TABLE = "create table user (email text); insert into user values ('Jörg@example.org')";
const INDEX = 'create unique index user_email on user (quorate_casefold(email))';
const DEFINITIONS = [
  INDEX,
  'create view keys as select quorate_search_key(email) from user',
  'create trigger folds after insert on user begin select "QUORATE_CASEFOLD"(new.email); end',
];
const PATIENT = { database: 'app', timeoutMs: 120_000 };

afterEach(async () => {
  await Promise.all(nodes.splice(0).map((node) => node.stop('SIGKILL')));
});

/** Waits for a status that is not OK, and that names the table. */
async function expectReported(server: string, software: string): Promise<void> {
  const problem = new RegExp(`runs ${software}, which lacks quorate_casefold.* user in app`);
  await eventually('a report of the table', async () => {
    const { code, said } = await answerOf(['status', '-s', server, '--json']);
    return (code !== 0 && problem.test(said)) || undefined;
  });
}

async function expectIndexWorks(db: Database): Promise<void> {
  const duplicate = db.execute("insert into user values ('JÖRG@EXAMPLE.ORG')");
  await expect(duplicate).rejects.toMatchObject({ code: 'SQLITE_CONSTRAINT' });
  expect(await db.query('pragma integrity_check')).toEqual([{ integrity_check: 'ok' }]);
}

test('a schema gets text keys only after an upgrade, and keeps them through a failover and a restore (U1)', async () => {
  await buildRelease(RELEASE_0_6, join(root, 'release'));
  const older = join(root, 'release/bin/quorate.js');
  const ports = [await freePort(), await freePort(), await freePort()];
  const servers = ports.map((port) => `127.0.0.1:${port}`);
  const start = async (i: number, program?: string): Promise<void> => {
    await nodes[i]?.stop();
    const joins = i === 0 ? [] : ['--join', servers[0]];
    nodes[i] = NodeProcess.inPlace(ports[i], join(root, `n${i}`), joins, program);
    await nodes[i].start();
  };
  for (const i of [0, 1, 2]) await start(i, older);
  await using db = connect({ servers, ...PATIENT });
  await db.executeMultiple(TABLE);
  await lead(db, servers[2]);
  await start(0);
  await start(1);
  await lead(db, servers[0]);
  const tooOld = `${servers[2]} runs an older version`;
  for (const sql of DEFINITIONS) await expect(db.execute(sql)).rejects.toThrow(tooOld);
  await start(2);
  await eventually('the index', () => db.execute(INDEX));
  const backup = join(root, 'app.sqlite');
  await db.backup(backup);

  await nodes[0].stop('SIGKILL');
  await eventually('a new leader', () =>
    db.execute("insert into user values ('Иван@example.org')"),
  );
  await start(0);
  await db.restore(backup);
  for (const server of servers) {
    await lead(db, server);
    await expectIndexWorks(db);
  }

  // A member is downgraded. The others report it, whichever of them leads.
  await start(0, older);
  await caughtUp(servers[0]);
  await expectReported(servers[1], 'an older version of Quorate');
  await lead(db, servers[0]);
  await expectReported(servers[1], 'an older version of Quorate');
  await db.execute('drop index user_email');
  await eventually('a good status', async () => {
    return (await answerOf(['status', '-s', servers[1]])).code === 0 || undefined;
  });
  await lead(db, servers[1]);
  await expect(db.restore(backup)).rejects.toThrow(`${servers[0]} runs an older version`);
  await expect(db.restore(backup, { tables: ['user'] })).rejects.toThrow('runs an older version');
});

test('a schema gets the search words only once no member runs 0.7.0', async () => {
  await buildRelease(RELEASE_0_7, join(root, 'release-0.7'));
  const older = join(root, 'release-0.7/bin/quorate.js');
  const ports = [await freePort(), await freePort()];
  const servers = ports.map((port) => `127.0.0.1:${port}`);
  const start = async (i: number, program?: string): Promise<void> => {
    await nodes[i]?.stop();
    const joins = i === 0 ? [] : ['--join', servers[0]];
    nodes[i] = NodeProcess.inPlace(ports[i], join(root, `words${i}`), joins, program);
    await nodes[i].start();
  };
  await start(0);
  await start(1, older);
  await caughtUp(servers[1]);
  await using db = connect({ servers, ...PATIENT });
  await lead(db, servers[0]);
  await db.executeMultiple(TABLE);
  await eventually('the index', () => db.execute(INDEX));
  const view = 'create view words as select quorate_search_words(email) from user';
  await expect(db.execute(view)).rejects.toThrow(/older version.*quorate_search_words/);
  await start(1);
  await eventually('the view', () => db.execute(view));
  await start(1, older);
  await eventually('a report of the view alone', async () => {
    const { said } = await answerOf(['status', '-s', servers[0], '--json']);
    return /lacks quorate_search_words\(\)\. [^"]*: words in app\./.test(said) || undefined;
  });
});

test('a program on the drivers of 0.6.0 can still register its own regexp', async () => {
  const project = new DropInProject().link();
  onTestFinished(() => rmSync(project.root, { recursive: true, force: true }));
  await buildRelease(RELEASE_0_6, join(project.root, 'release'));
  nodes.push(NodeProcess.inPlace(await freePort(), join(root, 'for-drivers'), []));
  await nodes[0].start();
  const code = `for (const db of [new (require('better-sqlite3'))('a.db'), new (require('node:sqlite').DatabaseSync)('a.db')])
    db.function('regexp', () => 1)`;
  const register = join(project.root, 'release/dist/app/quorate-register.cjs');
  const command = [process.execPath, '--require', register, '-e', code];
  const env = { QUORATE_SERVERS: nodes[0].address };
  expect(await new Program(command, { cwd: project.root, env }).finish()).toMatchObject({
    code: 0,
  });
});

test.skipIf(missing !== undefined && !interoperabilityRequired)(
  'the status names the table when a C node joins',
  async () => {
    // C nodes send their heartbeats less often (S16).
    const timeout = ['--election-timeout', '3000'];
    const ours = NodeProcess.quorate(1, await freePort(), join(root, 'ours'), timeout);
    const theirs = NodeProcess.c(cNode, 2, await freePort(), join(root, 'theirs'), 200);
    nodes.push(ours, theirs);
    mkdirSync(theirs.directory);
    await Promise.all(nodes.map((node) => node.start()));
    await using db = connect({ servers: [ours.address], ...PATIENT });
    await db.executeMultiple(`${TABLE}; ${INDEX}`);
    await db.cluster.add(2n, theirs.address);
    await expectReported(ours.address, 'C dqlite');
    await expectIndexWorks(db);
  },
);
