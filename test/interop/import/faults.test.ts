import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { describe, expect, test } from 'vitest';
import { connect, type Database } from '../../../dist/index.js';
import { votersAmong } from '../../support/processes/members.ts';
import { freeAddress } from '../../support/processes/processes.ts';
import { PROGRAM, Program, startInProcess, startProgram } from '../../support/processes/program.ts';
import { directoryForTest } from '../../support/temporary-directory.ts';
import { buildRelease, PREVIOUS_RELEASE } from '../earlier-releases.ts';
import { postgresProblem } from '../postgres.ts';
import { gateTo, type Pair, useStage } from './stage.ts';

const stage = useStage();

const ROWS = 5_000;
/** The gate stops at the first row. The others are more than a socket delivers at once. */
const SOURCE = `create table t (id int primary key, body text); create table u (id int);
  insert into t select i, 'MIDWAY' || repeat('.', 200) from generate_series(1, ${ROWS}) as i; insert into u values (1)`;
const TARGET =
  'create table t (id integer primary key, body text); create table u (id int); create table other (x)';

/** Starts an import, and returns when it is in the middle of the first table. */
async function midway({ name, url }: Pair, servers = stage.node.address, ...flags: string[]) {
  const { host } = new URL(url);
  const gate = await gateTo(host, 'MIDWAY');
  const temporary = directoryForTest('temporary');
  const words = [
    'import',
    '-s',
    servers,
    name,
    url.replace(host, gate.address),
    '--for',
    'sql',
    ...flags,
  ];
  const program = new Program([process.execPath, PROGRAM, ...words], {
    env: { TMPDIR: temporary },
  });
  const ended = program.finished.then(() => Promise.reject(new Error(program.output)));
  await Promise.race([gate.reached, ended]);
  return { gate, program, temporary };
}

async function counts(db: Database): Promise<unknown[]> {
  const sql =
    'select (select count(*) from t) as t, (select count(*) from u) as u, (select count(*) from other) as other';
  return Object.values((await db.query(sql))[0]);
}

describe.skipIf(postgresProblem !== undefined)(
  `quorate import (${postgresProblem ?? 'installed'})`,
  () => {
    test('reads one snapshot, while PostgreSQL is written to and locks are taken in the target', async () => {
      const pair = await stage.pair(SOURCE, TARGET);
      const { gate, program } = await midway(pair);
      pair.psql('insert into u values (2); delete from t');
      expect(() => pair.psql("set lock_timeout = '10ms'; truncate u")).toThrow(/lock timeout/);
      await pair.db.lock('worker', {}, async () => {
        gate.open();
        expect(await program.finish()).toMatchObject({ code: 0 });
      });
      expect(await counts(pair.db)).toEqual([ROWS, 1, 0]);
    });

    test('does not undo a write to the target', async () => {
      const pair = await stage.pair(SOURCE, TARGET);
      const { gate, program } = await midway(pair);
      await pair.db.execute('insert into other values (1)');
      gate.open();
      expect(await program.finish()).toMatchObject({
        code: 1,
        stderr: expect.stringContaining('DATABASE_CHANGED'),
      });
      expect(await counts(pair.db)).toEqual([0, 0, 1]);
    });

    test.each(['cut', 'terminated'])(
      'changes nothing if the connection to PostgreSQL is %s',
      async (how) => {
        const pair = await stage.pair(SOURCE, TARGET);
        const { gate, program } = await midway(pair);
        if (how === 'cut') gate.cut();
        else
          pair.psql(
            "select pg_terminate_backend(pid, 500) from pg_stat_activity where application_name = 'quorate import'",
          );
        gate.open();
        expect(await program.finish()).toMatchObject({
          code: 1,
          stderr: expect.stringMatching(
            /connection to PostgreSQL was lost.*\n.*nothing was changed/,
          ),
        });
        expect(await counts(pair.db)).toEqual([0, 0, 0]);
      },
    );

    test.each([
      ['SIGINT', 130],
      ['SIGKILL', null],
    ] as const)('leaves nothing behind after %s', async (signal, code) => {
      const pair = await stage.pair(SOURCE, TARGET);
      const output = directoryForTest('output');
      const { program, temporary } = await midway(
        pair,
        stage.node.address,
        '--output',
        join(output, 'app.sqlite'),
      );
      expect(await program.stop(signal)).toMatchObject({ code });
      expect([...readdirSync(temporary), ...readdirSync(output)]).toEqual([]);
      expect(await counts(pair.db)).toEqual([0, 0, 0]);
    });

    test.runIf(process.platform === 'linux').each([false, true])(
      'encrypts its temporary copy if the cluster is encrypted: %s',
      async (isEncrypted) => {
        const pair = await stage.pair(SOURCE, '');
        const encryptionKey = isEncrypted ? randomBytes(32).toString('hex') : undefined;
        const node = await startInProcess(directoryForTest('node'), { encryptionKey });
        await using _closing = node;
        const db = node.database(pair.name);
        await db.executeMultiple(`${TARGET}; insert into other values ('confidential')`);
        const { gate, program, temporary } = await midway(pair, node.address);
        const open = readdirSync(`/proc/${program.pid}/fd`).map(
          (each) => `/proc/${program.pid}/fd/${each}`,
        );
        const files = open.filter((path) => readlinkSync(path).startsWith(temporary));
        expect(files.map((path) => readFileSync(path).includes('confidential'))).toEqual([
          !isEncrypted,
        ]);
        gate.open();
        expect(await program.finish()).toMatchObject({ code: 0 });
        expect(await counts(db)).toEqual([ROWS, 1, 1]);
      },
    );

    test('names --output, early and late, if the cluster cannot take the rows in one transaction', async () => {
      const pair = await stage.pair(SOURCE, '');
      await using node = await startInProcess(directoryForTest('node'), {
        limits: { transactionBytes: 256 * 1024 },
      });
      const db = node.database(pair.name);
      await db.executeMultiple(TARGET);
      const { code, said } = await pair.run('-s', node.address);
      expect([code, said.match(/--output FILE/g)?.length]).toEqual([1, 2]);
      expect(await counts(db)).toEqual([0, 0, 0]);
    });

    test('works with a leader of the previous release, whose import works with this one', async () => {
      const root = directoryForTest('earlier');
      const previous = await buildRelease(PREVIOUS_RELEASE, join(root, 'release'));
      const [dir, address] = [join(root, 'node'), await freeAddress()];
      await using earlier = await previous.library.startNode({
        dir,
        address,
        log: () => undefined,
      });
      for (const [program, leader] of [
        [PROGRAM, earlier],
        [previous.program, stage.node],
      ] as const) {
        const { name, url } = await stage.pair(SOURCE, '');
        await using db = connect({ servers: [leader.address], database: name });
        await db.executeMultiple(TARGET);
        const words = ['import', '-s', leader.address, name, url, '--for', 'sql'];
        const importing = new Program([process.execPath, program, ...words]);
        expect(await importing.finish()).toMatchObject({ code: 0 });
        expect(await counts(db)).toEqual([ROWS, 1, 0]);
      }
    });

    test('survives the death of the leader', async () => {
      const pair = await stage.pair(SOURCE, '');
      const root = directoryForTest('cluster');
      const first = await startProgram(join(root, '0'));
      const joining = ['1', '2'].map((each) =>
        startProgram(join(root, each), ['--join', first.address]),
      );
      const nodes = [first, ...(await Promise.all(joining))];
      const servers = nodes.map(({ address }) => address);
      await votersAmong(servers.join(), 3);
      await using db = connect({ servers, database: pair.name });
      await db.executeMultiple(TARGET);
      const { gate, program } = await midway(pair, servers.join());
      const leader = (await votersAmong(servers.join(), 3)).find((each) => each.leader);
      await nodes.find(({ address }) => address === leader?.address)?.program.stop('SIGKILL');
      gate.open();
      expect(await program.finish()).toMatchObject({ code: 0 });
      expect(await counts(db)).toEqual([ROWS, 1, 0]);
      await Promise.all(nodes.map((node) => node.program.stop('SIGKILL')));
    });

    test.each([
      ['has not been committed', 0, [ROWS, 1, 0]],
      ['has been committed', 0, [ROWS, 1, 0]],
      ['has been committed, and another write too', 1, [ROWS, 1, 1]],
    ])(
      'finds out what has happened if the answer to a commit that %s is lost',
      async (state, code, expected) => {
        const pair = await stage.pair(SOURCE, '');
        const bind = await freeAddress();
        const gate = await gateTo(bind, 'restore commit');
        await using node = await startInProcess(directoryForTest('node'), {
          address: gate.address,
          bind,
        });
        const db = node.database(pair.name);
        await db.executeMultiple(TARGET);
        const program = Program.quorate([
          'import',
          '-s',
          node.address,
          pair.name,
          pair.url,
          '--for',
          'sql',
        ]);
        if (state === 'has not been committed') {
          // The commit waits for the write lock.
          await db.transaction(async (tx) => {
            await tx.execute('delete from other');
            await gate.reached;
            gate.cut();
          });
        } else {
          await expect.poll(() => counts(db), { timeout: 60_000 }).toEqual([ROWS, 1, 0]);
          if (code === 1) await db.execute('insert into other values (1)');
          gate.cut();
        }
        const stderr =
          code === 0 ? expect.any(String) : expect.stringContaining('check its content');
        expect(await program.finish()).toMatchObject({ code, stderr });
        expect(await counts(db)).toEqual(expected);
      },
    );
  },
);
