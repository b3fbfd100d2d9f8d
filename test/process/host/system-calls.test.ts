// Real nodes in which each kind of system call fails for a while, with each error of its manual page, or is slow.
import { rmSync } from 'node:fs';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { connect } from '../../../src/app/index.ts';
import type { Database } from '../../../src/index.ts';
import { FaultyHost, prepareFaults } from '../../support/processes/faults.ts';
import { freePort } from '../../support/processes/processes.ts';
import { Program } from '../../support/processes/program.ts';
import { IS_SEARCH } from '../../support/seeds.ts';

/**
 * The errors of Linux's manual pages, and ENOMEM and ESTALE where other sources add them. ENOENT and EEXIST are left
 * out: they are answers about a directory's content, which a host does not give falsely.
 */
const FILE_ERRORS = {
  open: 'EMFILE ENFILE ENOMEM EAGAIN EINTR ENOSPC EDQUOT EBUSY EPERM EACCES EROFS EFBIG ENODEV ENXIO EOVERFLOW ETXTBSY ESTALE',
  write: 'ENOSPC EDQUOT EAGAIN EINTR ENOMEM EFBIG EIO EPERM',
  read: 'EAGAIN EINTR ENOMEM EIO',
  sync: 'EINTR ENOSPC EDQUOT EIO EROFS',
  truncate: 'EINTR EACCES EFBIG EIO EPERM EROFS ETXTBSY',
  rename: 'ENOMEM ENOSPC EDQUOT EBUSY EPERM EACCES EMLINK EROFS EXDEV',
  unlink: 'ENOMEM EBUSY EPERM EACCES EIO EROFS',
  close: 'EINTR ENOSPC EDQUOT EIO',
  stat: 'ENOMEM EACCES',
  touch: 'EACCES EPERM EROFS',
  statfs: 'EINTR ENOMEM EACCES EIO ENOSYS EOVERFLOW',
};
/** Those pages also list errors for wrong arguments. A node treats them all alike, so only a search tries each. */
const ARGUMENT_ERRORS = IS_SEARCH ? ' EBADF EFAULT EINVAL EISDIR ELOOP ENAMETOOLONG ENOTDIR' : '';
/** A node lists its directory only when it starts. */
const LIST_ERRORS = ['EMFILE', 'ENOMEM', 'EACCES'];
const SOCKET_ERRORS = {
  socket: 'EMFILE ENFILE ENOBUFS ENOMEM EACCES',
  connect: 'EACCES EPERM EADDRINUSE EADDRNOTAVAIL EAGAIN ECONNREFUSED EINTR ENETUNREACH ETIMEDOUT',
  accept: 'EMFILE ENFILE ENOBUFS ENOMEM EAGAIN EINTR ECONNABORTED EPERM EPROTO',
  send: 'EAGAIN EINTR ENOBUFS ENOMEM ECONNRESET EPIPE',
  receive: 'EAGAIN EINTR ENOMEM ECONNREFUSED ETIMEDOUT',
};
/** A node must outlast these, unless a sync reports them. */
const SHORTAGES = /^(EMFILE|ENFILE|ENOMEM|EAGAIN|EINTR|ENOSPC|EDQUOT|slow)$/;
const REMEDY = /Check the|Give the user|mount the volume|mount it again|Remove the limit|short of/;
const SLOW_MS = 300;
/** For how long a fault lasts after it has met a call. */
const FAULT_MS = 100;
const QUICK = ['--election-timeout', '300ms', '--heartbeat', '30ms'];
/** Frequent snapshots make a node use every kind of file call. */
const SNAPSHOTS = ['--snapshot-threshold', '2', '--snapshot-trailing', '1'];
/** Its result is so large that only a reader thread runs it. */
const LONG_QUERY =
  'WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < 20000) SELECT i FROM s';

let root = '';
beforeAll(() => {
  if (process.platform === 'linux') root = prepareFaults();
});
afterAll(async () => {
  await Program.killAll();
  rmSync(root, { recursive: true, force: true });
});

/** Writes numbered rows, and remembers which of them were acknowledged. */
class Ledger {
  readonly db: Database;
  readonly #acknowledged: number[] = [];
  #next = 0;

  constructor(servers: readonly string[]) {
    this.db = connect({ servers, database: 'app', timeoutMs: 60_000 });
  }

  async create(): Promise<void> {
    await this.db.execute('CREATE TABLE row (id INTEGER PRIMARY KEY, filling)');
  }

  /** Resolves to whether the write was acknowledged. */
  write(bytes = 0, timeoutMs = 1_000): Promise<boolean> {
    const id = ++this.#next;
    const insert = 'INSERT INTO row VALUES (?, randomblob(?))';
    const shrink = 'UPDATE row SET filling = NULL';
    return this.db.execute(insert, [id, bytes], { timeoutMs }).then(
      async () => {
        this.#acknowledged.push(id);
        if (bytes > 0) await this.db.execute(shrink, [], { timeoutMs }).catch(() => undefined);
        return true;
      },
      () => false,
    );
  }

  async writeUntilAcknowledged(what: string): Promise<void> {
    const before = this.#acknowledged.length;
    await until(
      what,
      () => this.#acknowledged.length > before,
      () => this.write(),
    );
  }

  async expectNoLoss(what: string): Promise<void> {
    const stored = new Set((await this.db.query('SELECT id FROM row')).map(({ id }) => id));
    const lost = this.#acknowledged.filter((id) => !stored.has(id));
    expect(lost, what).toEqual([]);
  }
}

/** Repeats `step` until `isDone`. */
async function until(what: string, isDone: () => boolean, step?: () => Promise<unknown>) {
  const deadline = performance.now() + 60_000;
  while (!isDone()) {
    if (performance.now() > deadline) throw new Error(`waited in vain: ${what}`);
    await Promise.all([step?.(), sleep(10)]);
  }
}

/** A cluster of one node, which the test restarts as a supervisor would. */
class LoneNode {
  readonly host = new FaultyHost(root);
  readonly ledger: Ledger;
  readonly #flags: readonly string[];
  program: Program;

  private constructor(address: string) {
    this.#flags = ['--address', address, ...QUICK, ...SNAPSHOTS];
    this.program = this.host.startNode('data', this.#flags);
    this.ledger = new Ledger([address]);
  }

  static async start(): Promise<LoneNode> {
    const node = new LoneNode(`127.0.0.1:${await freePort()}`);
    await node.program.says('serves');
    await node.ledger.create();
    return node;
  }

  get hasStopped(): boolean {
    return this.program.hasEnded || this.program.stderr.includes('the node stopped');
  }

  /** Writes until the fault has met a call, and a little longer. */
  async suffer(call: string, error: string): Promise<void> {
    const { host, ledger } = this;
    // Only a full segment of the log is truncated.
    const bytes = call === 'truncate' ? 1_000_000 : 0;
    host.strike(call, error, error === 'slow' ? SLOW_MS : 0);
    const isOver = (): boolean => host.hits > 0 || this.hasStopped;
    await until(`${call} is called`, isOver, () => ledger.write(bytes, bytes > 0 ? 500 : 150));
    await ledger.write(0, FAULT_MS);
    host.heal();
  }

  /** Resolves to the node's last words if it stops, and then restarts it. Resolves to undefined if it writes again. */
  async outcome(): Promise<string | undefined> {
    let written = 0;
    const write = async (): Promise<void> => {
      if (await this.ledger.write(0, 200)) written++;
    };
    await until('the node writes or stops', () => written >= 3 || this.hasStopped, write);
    if (!this.hasStopped) return undefined;
    const { code, stderr } = await this.program.finish();
    expect(code, stderr).toBe(1);
    this.program = this.host.startNode('data', this.#flags);
    await this.program.says('serves');
    return /the node stopped.*/.exec(stderr)?.[0] ?? stderr;
  }

  async stop(): Promise<void> {
    await this.ledger.db.close();
    await this.program.stop('SIGKILL');
  }
}

async function threeNodes(hostOf: (i: number) => string) {
  const host = new FaultyHost(root);
  const ports = [await freePort(), await freePort(), await freePort()];
  const peers = ports.map((port, i) => `${hostOf(i)}:${port}`);
  const servers = ports.map((port) => `127.0.0.1:${port}`);
  const programs = peers.map((address, i) => {
    const place = ['--address', address, '--bind', servers[i], '--peers', peers.join()];
    return host.startNode(`n${i}`, [...place, ...QUICK]);
  });
  await Promise.all(programs.map((program) => program.says('serves')));
  return { host, servers, programs };
}

describe.runIf(process.platform === 'linux').concurrent('system calls', () => {
  test.each(Object.entries(FILE_ERRORS))(
    '%s: the node recovers, or stops with the cause and a remedy, and loses nothing',
    async (call, errors) => {
      const node = await LoneNode.start();
      for (const error of `slow ${errors}${ARGUMENT_ERRORS}`.split(' ')) {
        // libuv takes this for a kernel without statx, and then uses an older call for good.
        if (call === 'stat' && error === 'EINVAL') continue;
        const what = `${call} with ${error}`;
        await node.suffer(call, error);
        const lastWords = await node.outcome();
        if (SHORTAGES.test(error) && call !== 'sync') expect(lastWords, what).toBeUndefined();
        else if (lastWords !== undefined) {
          expect(lastWords, what).toContain(error);
          expect(lastWords, what).toMatch(REMEDY);
        }
        await node.ledger.expectNoLoss(what);
      }
      await node.stop();
    },
  );

  test.each(LIST_ERRORS)(
    'a start that meets %s says why it fails, and can be repeated',
    async (error) => {
      const host = new FaultyHost(root);
      const flags = ['--address', `127.0.0.1:${await freePort()}`];
      host.strike('list', error);
      const { code, stderr } = await host.startNode('data', flags).finish();
      expect(code).toBe(1);
      expect(stderr).toContain(error);
      expect(stderr).toMatch(REMEDY);
      host.heal();
      const again = host.startNode('data', flags);
      await again.says('serves');
      await again.stop('SIGKILL');
    },
  );

  test('a node says what is short while it waits', async () => {
    const node = await LoneNode.start();
    node.host.strike('open', 'EMFILE');
    const hasSaid = (): boolean => node.program.stderr.includes('short of file descriptors');
    await until(
      'the warning',
      () => hasSaid() || node.hasStopped,
      () => node.ledger.write(),
    );
    expect(node.hasStopped, node.program.stderr).toBe(false);
    await node.stop();
  });

  test('a failed sync stops the node, although its error would pass in any other call', async () => {
    const node = await LoneNode.start();
    node.host.strike('sync', 'ENOMEM');
    await until(
      'the node stops',
      () => node.hasStopped,
      () => node.ledger.write(),
    );
    node.host.heal();
    expect(await node.outcome()).toMatch(/cannot sync.*ENOMEM/);
    await node.ledger.expectNoLoss('sync');
    await node.stop();
  });

  test('a reader thread that cannot start fails at most its query', async () => {
    const node = await LoneNode.start();
    const { db } = node.ledger;
    node.host.strike('thread', 'EAGAIN');
    await expect(db.query(LONG_QUERY, [], { timeoutMs: 3_000 })).rejects.toThrow(
      'cannot start a thread',
    );
    await db.execute('INSERT INTO row VALUES (0, 0)');
    node.host.heal();
    expect(await db.query(LONG_QUERY)).toHaveLength(20_000);
    await node.stop();
  });

  test('three nodes outlast every error of their sockets', async () => {
    const { host, servers, programs } = await threeNodes(() => '127.0.0.1');
    const ledger = new Ledger(servers);
    await ledger.create();
    const write = (): Promise<boolean> => ledger.write(0, 100);
    for (const [call, errors] of Object.entries(SOCKET_ERRORS)) {
      for (const error of `slow ${errors}`.split(' ')) {
        const what = `${call} with ${error}`;
        // Nodes dial and accept only when they have lost a connection.
        host.strike('receive', 'ECONNRESET');
        await until('connections break', () => host.hits >= 3);
        host.strike(call, error, error === 'slow' ? SLOW_MS : 0);
        await until(what, () => host.hits > 0, write);
        host.heal();
        await ledger.writeUntilAcknowledged(what);
        for (const program of programs) expect(program.hasEnded, program.stderr).toBe(false);
      }
    }
    await ledger.expectNoLoss('sockets');
    await ledger.db.close();
    await Promise.all(programs.map((program) => program.stop('SIGKILL')));
  });

  test("two voters elect a leader while lookups of the dead leader's name hang", async () => {
    const { host, programs } = await threeNodes((i) => `n${i}.test`);
    const leads = ({ stderr }: Program): boolean =>
      stderr.match(/(?<=this node is )(leader|follower)/g)?.at(-1) === 'leader';
    const promotions = (): number =>
      programs.flatMap(({ stderr }) => stderr.match(/role assigned.*voter/g) ?? []).length;
    await until('three voters', () => promotions() >= 2 && programs.some(leads));
    const leader = programs.findIndex(leads);
    host.strike(`n${leader}.test`, 'slow', 600_000);
    await programs[leader].stop('SIGKILL');
    const others = programs.filter((_, i) => i !== leader);
    await until('a new leader', () => others.some(leads) && host.hits > 0);
    await Promise.all(others.map((program) => program.stop('SIGKILL')));
  });
});
