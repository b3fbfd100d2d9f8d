import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { connect } from '../../../src/app/index.ts';
import { ONE_BACKUP } from '../../support/backup-interval.ts';
import { BALANCED, LedgerLoad, type LedgerMark } from '../../support/ledger-load.ts';
import { eventually, freePort } from '../../support/processes/processes.ts';
import {
  PROGRAM,
  Program,
  quorateInProcess,
  startProgram,
} from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* Restores and copies in a cluster of three processes under load. Each is first killed in the middle. */

const root = directoryForFile('restore-drill');
const backups = join(root, 'backups');
const temporary = join(root, 'temporary');
const nodes = new Map<string, Program>();
const servers: string[] = [];
const clients: ReturnType<typeof connect>[] = [];

const FILL = `with recursive n(i) as (select 1 union all select i + 1 from n where i < 2500)
  insert into customer (photo) select randomblob(3000) from n`;
/** Tells versions of the table apart. */
const CUSTOMERS = 'select count(*) as count, max(hex(substr(photo, 1, 8))) as sample from customer';

let app: ReturnType<typeof connect>;
let appLoad: LedgerLoad;
let otherLoad: LedgerLoad;
/** The moment to return to, the ledger of `app` around it, and its customers then. */
let at: Date;
let moment: [LedgerMark, LedgerMark];
let customers: unknown;

function open(database: string) {
  const client = connect({ servers, database });
  clients.push(client);
  return client;
}

async function start(address: string): Promise<void> {
  const joining = address === servers[0] && !nodes.has(address) ? [] : ['--join', servers.join()];
  const options = [...joining, '--backup-every', ONE_BACKUP.flag, '--backup-to', backups];
  const directory = join(root, address.replace(':', '-'));
  nodes.set(address, (await startProgram(directory, options, address)).program);
}

function allHealthy(): Promise<true> {
  return eventually('three healthy voters', async () => {
    const { stdout } = await quorateInProcess(['status', '-s', servers.join()]);
    return stdout.includes('3 of 3 voters') || undefined;
  });
}

async function leader(): Promise<string> {
  return (await eventually('a leader', () => app.cluster.leader())).address;
}

/** Waits until the backups reach a time, and returns how far they reach. */
function loggedPast(time: number): Promise<number> {
  return eventually('the log of the backups', async () => {
    const { stdout } = await quorateInProcess(['restore', '--list', '--json', backups]);
    const newest = JSON.parse(stdout).at(-1);
    const loggedTo = Date.parse(newest?.loggedTo);
    // A backup's time is rounded up to a second, and no earlier moment can be restored from it.
    return loggedTo >= Math.max(time, Date.parse(newest?.time)) ? loggedTo : undefined;
  });
}

/** Runs a command while the write lock of its target is held, and ends it when it says that it is committing. */
async function interrupt(database: string, signal: NodeJS.Signals, args: readonly string[]) {
  const blocker = await open(database).transaction('write', { idleMs: 60_000 });
  const asOnTerminal = ['--import', 'data:text/javascript,process.stderr.isTTY=true'];
  const command = [process.execPath, ...asOnTerminal, PROGRAM, ...args, '-s', servers.join()];
  const program = new Program(command, { env: { TMPDIR: temporary } });
  await program.says('committing');
  const finished = await program.stop(signal);
  // Once the leader has answered this, it has also seen the end of the program's connection.
  await app.cluster.status(await leader());
  await blocker.rollback();
  return finished;
}

/** Calls `run`, which must kill the leader, and restarts that node afterwards. */
async function killingLeader<T>(
  run: (kill: () => void, address: string) => Promise<T>,
): Promise<T> {
  const address = await leader();
  let killed: Promise<unknown> | undefined;
  const result = await run(() => {
    killed ??= nodes.get(address)?.stop('SIGKILL');
  }, address);
  expect(killed).toBeDefined();
  await killed;
  await start(address);
  await allHealthy();
  return result;
}

beforeAll(async () => {
  mkdirSync(temporary);
  for (let i = 0; i < 3; i++) servers.push(`127.0.0.1:${await freePort()}`);
  for (const address of servers) await start(address);
  await allHealthy();
  app = open('app');
  await app.executeMultiple(`pragma user_version = 7;
    create table customer (id integer primary key autoincrement, photo); ${FILL}`);
  customers = await app.first(CUSTOMERS);
  appLoad = await LedgerLoad.start(app, 1);
  otherLoad = await LedgerLoad.start(open('other'), 1);
  await appLoad.advance();
  const before = appLoad.mark();
  // Up to a second before the restored moment may be missing.
  at = new Date(await loggedPast(Date.now() + 1_500));
  moment = [before, appLoad.mark()];
  await app.executeMultiple(`pragma user_version = 8; delete from customer; ${FILL}`);
});

afterAll(async () => {
  await Promise.all([appLoad?.stop(), otherLoad?.stop()]);
  await Promise.all(clients.map((client) => client.close()));
  await Program.killAll();
});

async function expectNoLoss(): Promise<void> {
  await Promise.all([appLoad.advance(), otherLoad.advance()]);
  expect([await appLoad.audit(), await otherLoad.audit()]).toEqual([BALANCED, BALANCED]);
}

test('a restore that is interrupted changes nothing, and leaves no files', async () => {
  const now = await app.first(CUSTOMERS);
  const failed = otherLoad.failed;
  const args = ['restore', '--only', 'app', '--at', at.toISOString(), backups];
  const { code, stderr } = await interrupt('app', 'SIGINT', args);
  expect([code, stderr]).toEqual([130, expect.stringContaining('stopped; nothing was changed')]);
  expect(readdirSync(temporary)).toEqual([]);
  expect(await app.first(CUSTOMERS)).toEqual(now);
  await expectNoLoss();
  expect(otherLoad.failed).toBe(failed);
});

test('a database returns to a moment, although the leader dies while it is sent', async () => {
  await appLoad.advance();
  const before = appLoad.mark();
  await killingLeader(async (kill) => {
    const progress = (done: number) => done > 0 && kill();
    await app.restore(backups, { at, progress });
    appLoad.restored(moment, [before, appLoad.mark()]);
  });
  expect(await app.first(CUSTOMERS)).toEqual(customers);
  expect(await app.first('pragma user_version')).toEqual({ user_version: 7 });
  await expectNoLoss();
});

test('a dropped table comes back, after a first attempt was killed', async () => {
  await app.execute('drop table customer');
  const args = [
    'restore',
    '--only',
    'app',
    '--table',
    'customer',
    '--at',
    at.toISOString(),
    backups,
  ];
  expect(await interrupt('app', 'SIGKILL', args)).toMatchObject({ signal: 'SIGKILL' });
  await expectNoLoss();
  await expect(app.first(CUSTOMERS)).rejects.toThrow('no such table');
  expect(await quorateInProcess([...args, '-s', servers.join()])).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('restored table customer in app: 2500 rows'),
  });
  expect(await app.first(CUSTOMERS)).toEqual(customers);
  await expectNoLoss();
});

test('a copy is whole or missing if the leader dies during its commit', async () => {
  const before = appLoad.mark();
  const outcome = await killingLeader(async (kill, address) => {
    const logBytes = async () => (await app.cluster.status(address)).logBytes;
    // The copy takes five entries of 2 MiB.
    const underWay = (await logBytes()) + 2 ** 21;
    let told: string | undefined;
    const copying = app.copyTo('copy').then(
      () => 'committed',
      (error) => String(error.outcome),
    );
    void copying.then((text) => {
      told = text;
    });
    while (told === undefined && (await logBytes()) < underWay);
    kill();
    return await copying;
  });
  expect(['committed', 'unknown']).toContain(outcome);
  const exists = (await app.cluster.databases()).includes('copy');
  const copy = open('copy');
  expect((await copy.first('select 1 from sqlite_schema')) !== undefined).toBe(exists);
  if (outcome === 'committed') expect(exists).toBe(true);
  const again = await quorateInProcess(['copy', '-s', servers.join(), 'app', 'copy']);
  expect(again.code, again.stderr).toBe(exists ? 1 : 0);
  expect(await appLoad.auditCopy(copy, before, appLoad.mark())).toEqual(BALANCED);
  expect(await copy.first(CUSTOMERS)).toEqual(customers);
  await expectNoLoss();
});

test('in the end all replicas are equal and intact, and so are the backups', async () => {
  await Promise.all([appLoad.stop(), otherLoad.stop()]);
  const stoppedAt = Date.now();
  for (const name of ['app', 'copy', 'other']) {
    await eventually(`equal replicas of ${name}`, async () => {
      const digests = await Promise.all(servers.map((server) => app.cluster.digest(server, name)));
      return new Set(digests.map(({ sha256 }) => sha256)).size === 1 || undefined;
    });
    expect(await open(name).first('pragma integrity_check')).toEqual({ integrity_check: 'ok' });
  }
  // The log of the backups goes on through the restores.
  const clock = await LedgerLoad.start(open('clock'), 1);
  await loggedPast(stoppedAt).finally(() => clock.stop());
  await app.restore(backups, { as: 'replayed' });
  const address = await leader();
  const [original, replayed] = await Promise.all(
    ['app', 'replayed'].map((name) => app.cluster.digest(address, name)),
  );
  expect(replayed.sha256).toBe(original.sha256);
});
