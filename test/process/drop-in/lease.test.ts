import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, expect, test } from 'vitest';
import { IS_FULL_RUN } from '../../support/full-run.ts';
import { DropInProject } from '../../support/processes/drop-in-project.ts';
import { freePort } from '../../support/processes/processes.ts';
import { Program } from '../../support/processes/program.ts';

/* Queries on the caller's thread, in three instances that each have a node, so that two of them are followers. */

const project = new DropInProject().link();
const NAMES = ['a', 'b', 'c'];
const LOCAL_READS = 1_000;

afterEach(() => Program.killAll());
afterAll(() => rmSync(project.root, { recursive: true }));

/**
 * Raises its own counter, and then makes its file that long. So the size of each file is a value that was acknowledged
 * before the query that follows began. Reports whenever it has made enough queries without a message to another thread.
 */
const instance = (name: string): string => `
  import { equal, ok } from 'node:assert/strict';
  import { statSync, truncateSync, writeSync } from 'node:fs';
  import { MessagePort } from 'node:worker_threads';
  import Database from 'better-sqlite3';
  const db = new Database('counters.db', { timeout: 60000 });
  db.exec(\`CREATE TABLE IF NOT EXISTS counter (name PRIMARY KEY, n);
    INSERT OR IGNORE INTO counter VALUES ('a', 0), ('b', 0), ('c', 0)\`);
  const raise = db.prepare('UPDATE counter SET n = ? WHERE name = ?');
  const select = db.prepare('SELECT n FROM counter WHERE name = ?').pluck();
  const { postMessage } = MessagePort.prototype;
  let messages = 0;
  MessagePort.prototype.postMessage = function (...args) { messages++; return postMessage.apply(this, args); };
  for (let n = 1, local = 0; ; n++) {
    raise.run(n, '${name}');
    equal(select.get('${name}'), n);
    truncateSync('${name}', n);
    for (let i = 0; i < 600; i++) {
      const other = 'abc'[i % 3];
      const [acknowledged, before] = [statSync(other).size, messages];
      const read = select.get(other);
      ok(read >= acknowledged, \`read \${read} of \${other} after \${acknowledged} was acknowledged\`);
      if (messages === before && ++local % ${LOCAL_READS} === 0) writeSync(1, '.');
    }
  }`;

test.runIf(IS_FULL_RUN)(
  'no query misses an acknowledged write, also after its instance was frozen',
  async () => {
    const addresses: string[] = [];
    for (const name of NAMES) {
      addresses.push(`127.0.0.1:${await freePort()}`);
      writeFileSync(join(project.root, name), '');
    }
    const programs = NAMES.map((name, at) =>
      project.start(instance(name), {
        QUORATE_DIR: `node-${name}`,
        QUORATE_ADDRESS: addresses[at],
        QUORATE_PEERS: addresses.join(),
        QUORATE_CONSISTENCY: 'lease',
      }),
    );
    const readLocally = async (running: readonly Program[]): Promise<void> => {
      const before = running.map(({ stdout }) => stdout.length);
      const failures = () =>
        programs.map(({ stderr }) => stderr).filter((text) => text.includes('Error'));
      const haveRead = () => running.every(({ stdout }, at) => stdout.length > before[at] + 1);
      await expect.poll(() => failures().length > 0 || haveRead(), { timeout: 120_000 }).toBe(true);
      expect(failures()).toEqual([]);
    };
    await readLocally(programs);
    // One of them is the leader. Each wakes up with a lease that has expired, and a replica that lacks the others' writes.
    for (const frozen of programs) {
      frozen.signal('SIGSTOP');
      await readLocally(programs.filter((program) => program !== frozen));
      frozen.signal('SIGCONT');
      await readLocally(programs);
    }
  },
);

test("a query on the caller's thread follows the rules in TZ, or is refused", async () => {
  const program = `
    import { MessagePort } from 'node:worker_threads';
    import Database from 'better-sqlite3';
    const db = new Database('zones.db').exec('CREATE TABLE t (x)');
    const select = db.prepare("SELECT time('2024-07-01 12:00', ?)").pluck();
    const { postMessage } = MessagePort.prototype;
    let isLocal, time;
    MessagePort.prototype.postMessage = function (...args) { isLocal = false; return postMessage.apply(this, args); };
    process.env.TZ = 'CET-1CEST,M3.5.0,M10.5.0/3';
    do { isLocal = true; time = select.get('localtime'); } while (!isLocal);
    process.env.TZ = 'CET-1CEST';
    try { select.get('localtime'); } catch ({ cause }) { console.log(time, cause.code, select.get('+1 hour')); }`;
  const address = `127.0.0.1:${await freePort()}`;
  const env = {
    QUORATE_DIR: 'node-zones',
    QUORATE_ADDRESS: address,
    QUORATE_PEERS: address,
    QUORATE_CONSISTENCY: 'lease',
  };
  const { stdout, stderr } = await project.start(program, env).finish();
  expect(stdout, stderr).toBe('14:00:00 NOT_SUPPORTED 13:00:00\n');
});
