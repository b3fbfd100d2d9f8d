import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import {
  openDatabase,
  type QuorateNode,
  type ReplicaOptions,
  startNode,
} from '../../../dist/index.js';
import { DropInProject } from '../../support/processes/drop-in-project.ts';
import { freeAddress } from '../../support/processes/processes.ts';
import {
  answerOf,
  PROGRAM,
  Program,
  startInProcess,
  stopAll,
} from '../../support/processes/program.ts';
import { SOON, TLS } from '../../support/processes/replicas.ts';
import { directoryForTest } from '../../support/temporary-directory.ts';

const SECRET = 'a secret of the customer';
const project = new DropInProject().link();
const memberDir = join(project.root, 'member');
let member: QuorateNode;

function start(options: Partial<ReplicaOptions>): Promise<QuorateNode> {
  return startNode({
    replica: true,
    join: [member.address],
    threads: false,
    electionTimeoutMs: 20_000,
    heartbeatMs: 100,
    log: () => undefined,
    ...options,
  });
}

function startCommand(servers: string, TMPDIR: string): Program {
  return new Program([process.execPath, PROGRAM, 'start', '--replica', '--join', servers], {
    env: { TMPDIR },
  });
}

const replicasIn = (dir: string) =>
  readdirSync(dir).filter((name) => name.startsWith('quorate-replica-'));

function revealsSecret(dir: string): boolean {
  return readdirSync(dir, { recursive: true, encoding: 'utf8' })
    .map((name) => join(dir, name))
    .some((path) => statSync(path).isFile() && readFileSync(path).includes(SECRET));
}

beforeAll(async () => {
  member = await startInProcess(memberDir, { threads: true });
  await member.database('app').execute(`CREATE TABLE note AS SELECT '${SECRET}' AS text`);
  expect(revealsSecret(memberDir)).toBe(true);
});

afterAll(async () => {
  await stopAll();
  rmSync(project.root, { recursive: true });
});

test.for(['1', '0'])(
  'with QUORATE_REPLICA=%s, openDatabase can wait until db.local has the data and its migrations',
  async (isReplica) => {
    const [name, migrations] = [`shop${isReplica}`, directoryForTest('migrations')];
    writeFileSync(join(migrations, '0001_item.sql'), 'CREATE TABLE item (name)');
    onTestFinished(() => void vi.unstubAllEnvs());
    vi.stubEnv('QUORATE_REPLICA', isReplica);
    vi.stubEnv('QUORATE_SERVERS', member.address);
    vi.stubEnv('TMPDIR', directoryForTest('replica'));
    await using db = await openDatabase({ name, migrations, local: true });
    expect(db.local?.all('SELECT * FROM item')).toEqual(isReplica === '1' ? [] : undefined);
  },
);

describe('startNode', () => {
  test.for(['neither', 'address', 'bind'])(
    'given %s, it copies the data, and leaves nothing',
    async (option) => {
      const [dir, address] = [join(directoryForTest('replica'), 'new'), await freeAddress()];
      await using replica = await start(
        option === 'neither' ? { dir } : { dir, [option]: address },
      );
      expect(replica.address).toMatch(option === 'neither' ? /^127\.0\.0\.1:[1-9]/ : address);
      const db = replica.database('app', { rows: 'plain' });
      expect(await db.query('SELECT * FROM note')).toEqual([{ text: SECRET }]);
      await replica.ready({ local: true });
      expect(db.local?.all('SELECT * FROM note')).toEqual([{ text: SECRET }]);
      expect(await replica.cluster.members()).toMatchObject([{ id: member.id }]);
      await replica.close();
      expect(readdirSync(dir)).toEqual([]);
      await expect.poll(async () => (await member.status()).replicas, SOON).toBeUndefined();
    },
  );

  test('a refused start names the remedy, and leaves nothing', async () => {
    const dir = directoryForTest('replica');
    const file = join(project.root, 'file');
    writeFileSync(file, '');
    const refusals: [object, string][] = [
      [{ join: undefined }, 'needs the addresses of members in join'],
      [{ address: member.address }, 'give it another address, or none'],
      [{ dir: memberDir }, 'Start the replica without that directory'],
      [{ dir: file }, 'dir (--dir, QUORATE_DIR)'],
      [{ bind: member.address }, 'already listening'],
      [{ backup: { to: join(dir, 'backups'), everyMs: 60_000 } }, 'set that on the members'],
      [{ id: 5n }, 'does not support id'],
      [{ start: 'wait' }, 'does not support start'],
      [{ moved: true }, 'does not support moved'],
      [{ roles: { voters: 3 } }, 'does not support roles'],
      [{ weight: 1 }, 'does not support weight'],
      [{ failureDomain: 1 }, 'does not support failureDomain'],
      [{ raftLogFormat: 1 }, 'does not support raftLogFormat'],
      [{ temporary: true, dir: undefined }, 'temporary'],
    ];
    for (const [options, advice] of refusals)
      await expect(start({ dir, ...options })).rejects.toThrow(advice);
    expect([...readdirSync(dir), ...replicasIn(memberDir)]).toEqual([]);
  });

  test('with other TLS settings than the members, it is not ready, and says so', async () => {
    await using replica = await start({ dir: project.root, tls: TLS });
    await expect(replica.ready({ timeoutMs: 200 })).rejects.toThrow('TLS settings');
  });
});

describe('quorate start --replica', () => {
  test('a killed one leaves nothing readable, and the next start removes only its files', async () => {
    const dir = directoryForTest('replica');
    const [killed, running] = [
      startCommand(member.address, dir),
      startCommand(member.address, dir),
    ];
    await Promise.all([
      killed.says('has caught up'),
      running.says('has caught up'),
      running.says('serves on'),
    ]);
    await killed.stop('SIGKILL');
    expect(replicasIn(dir)).toHaveLength(2);
    expect(revealsSecret(dir)).toBe(false);
    await using next = await start({ dir });
    await (await start({ dir })).close();
    expect(replicasIn(dir)).toHaveLength(2);
    await next.close();
    const address = running.stdout.trim().split(' ').at(-1) ?? '';
    expect((await answerOf(['shell', '-s', address, 'app', 'SELECT * FROM note'])).said).toContain(
      SECRET,
    );
    expect(await running.stop('SIGINT')).toMatchObject({ code: 0 });
    expect(replicasIn(dir)).toEqual([]);
  });

  test('Ctrl-C ends it while no member answers', async () => {
    const dir = directoryForTest('replica');
    const absent = await freeAddress();
    const program = startCommand(absent, dir);
    await program.says(`no leader answers through ${absent}`);
    expect(await program.stop('SIGINT')).toMatchObject({ code: 0, stdout: '' });
    expect(replicasIn(dir)).toEqual([]);
  });

  test('it needs --join', async () => {
    expect(await Program.quorate(['start', '--replica']).finish()).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('--join'),
    });
  });
});

function run(code: string, env: NodeJS.ProcessEnv): Program {
  return new Program([process.execPath, '--input-type=module', '-e', code], {
    cwd: project.root,
    env,
  });
}

test('a process that exits without closing its replica leaves nothing readable', async () => {
  const TMPDIR = directoryForTest('replica');
  const code = `
    import { startNode } from 'quorate';
    const node = await startNode({ replica: true, join: ['${member.address}'] });
    await node.ready({ local: true });
    process.exit(0);`;
  expect(await run(code, { TMPDIR }).finish()).toMatchObject({ code: 0 });
  expect(revealsSecret(TMPDIR)).toBe(false);
  await (await start({ dir: TMPDIR })).close();
  expect(replicasIn(TMPDIR)).toEqual([]);
});

const UNTIL_SIGNAL = `process.on('SIGTERM', () => process.exit(0)); setInterval(() => {}, 1000);`;
const APPLICATIONS = {
  openDatabase: (env: NodeJS.ProcessEnv, stays = false) =>
    run(
      `import { openDatabase } from 'quorate';
      const db = await openDatabase({ name: 'app' });
      const { text } = await db.first('SELECT * FROM note');
      ${stays ? UNTIL_SIGNAL : 'await db.close();'}
      console.log(text);`,
      env,
    ),
  'quorate/register': (env: NodeJS.ProcessEnv, stays = false) =>
    project.start(
      `import Database from 'better-sqlite3';
      const { text } = new Database('app').prepare('SELECT * FROM note').get();
      ${stays ? UNTIL_SIGNAL : ''}
      console.log(text);`,
      env,
    ),
};

describe.for(Object.entries(APPLICATIONS))('%s', ([, launch]) => {
  const variables = () => ({
    QUORATE_REPLICA: '1',
    QUORATE_SERVERS: member.address,
    QUORATE_CONSISTENCY: 'lease',
    TMPDIR: directoryForTest('replica'),
  });
  const DONE = { code: 0, stdout: `${SECRET}\n` };

  test('QUORATE_REPLICA=1 runs a replica, beside which a script can run', async () => {
    const env = { ...variables(), QUORATE_ADDRESS: await freeAddress() };
    const application = launch(env, true);
    await application.says(SECRET);
    await expect
      .poll(async () => (await member.cluster.status(env.QUORATE_ADDRESS)).replica?.state, SOON)
      .toBe('current');
    expect(await launch(env).finish()).toMatchObject({
      ...DONE,
      stderr: expect.stringContaining('runs no replica'),
    });
    expect(await launch({ ...env, QUORATE_ADDRESS: undefined }).finish()).toMatchObject(DONE);
    expect(replicasIn(env.TMPDIR)).toHaveLength(1);
    expect(await application.stop()).toMatchObject(DONE);
    expect(replicasIn(env.TMPDIR)).toEqual([]);
  });

  test('QUORATE_REPLICA=0 makes a client', async () => {
    const env = { ...variables(), QUORATE_REPLICA: '0' };
    const application = launch(env, true);
    await application.says(SECRET);
    expect(replicasIn(env.TMPDIR)).toEqual([]);
    expect(await application.stop()).toMatchObject(DONE);
  });

  test.for([
    [{ QUORATE_REPLICA: 'true' }, 'QUORATE_REPLICA must be 1 or 0'],
    [{ QUORATE_SERVERS: '' }, "needs the members' addresses"],
    [{ QUORATE_BACKUP_EVERY: '1h' }, 'only on the members'],
    [{ QUORATE_TOKEN: 'a'.repeat(32) }, 'a token cannot restrict a node'],
  ] as const)('%o is refused', async ([env, advice]) => {
    const { code, stderr } = await launch({ ...variables(), ...env }).finish();
    expect(stderr).toContain(advice);
    expect(code).toBeGreaterThan(0);
  });
});
