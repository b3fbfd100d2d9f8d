import { afterAll, beforeAll, expect, test } from 'vitest';
import { directoryForFile } from '../support/temporary-directory.ts';
import { Guest } from './support/guest.ts';

/* Containers with the memory that docs/operate/capacity.md allows: 350 MB, and the default of a quarter for pages. */

const root = directoryForFile('memory');
const MIB = 2 ** 20;
const LIMIT_MIB = 448;
const ROWS_PER_WRITE = 40;
const ROW_BYTES = 100_000;
const WRITES = Math.ceil((1.1 * LIMIT_MIB * MIB) / (ROWS_PER_WRITE * ROW_BYTES));
/** The guest's clock is real here, so its nodes seem tens of times slower than usual. */
const PATIENT = '--election-timeout 20000 --heartbeat 2000 --write-queue-ms 600000';
const LOAD = `INSERT INTO item WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${ROWS_PER_WRITE})
  SELECT randomblob(${ROW_BYTES}) FROM n;`;
const SLOW_READ =
  'WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n';
let guest: Guest;

/** Starts the container nN, whose ports are 900N and 808N. */
function start(n: number, limitMib: number, flags = ''): string {
  return `docker run --detach --name n${n} --network host --memory ${limitMib}m --memory-swap ${limitMib}m \
    --volume /root/key:/key --volume backups:/backups quorate \
    start --dir /data --address 127.0.0.1:900${n} --http 127.0.0.1:808${n} --key-file /key ${PATIENT} ${flags} >/dev/null
    until curl -sf 127.0.0.1:808${n}/readyz >/dev/null; do ${isRunning(n)}; sleep 15; done`;
}

const isRunning = (n: number) => `[ $(docker inspect --format '{{.State.Running}}' n${n}) = true ]`;
const shell = (n: number) => `quorate shell -s 127.0.0.1:900${n} --timeout 10m app`;

async function metric(n: number, name: string): Promise<number> {
  const metrics = await guest.run(`curl -s 127.0.0.1:808${n}/metrics`);
  return Number(new RegExp(`^${name} (\\S+)$`, 'm').exec(metrics)?.[1]);
}

beforeAll(async () => {
  guest = new Guest(root);
  guest.boot({ hasRealClock: true });
  await guest.run(`systemctl start docker
    docker load --input /lab/image.tar
    openssl rand -hex 32 >key`);
});

afterAll(() => guest?.cutPower());

test('nodes load more data than their memory, back it up and catch up, and are not killed', async () => {
  const backups = '--backup-every 24h --backup-to /backups/quorate --backup-key-file /key';
  // Each look at the status starts Node, which takes the guest's only CPU from the nodes.
  await guest.run(`${start(1, LIMIT_MIB)}
    ${shell(1)} 'CREATE TABLE item (body)'
    for i in $(seq ${WRITES}); do echo '${LOAD}'; done | ${shell(1)}
    ${start(2, LIMIT_MIB, `--join 127.0.0.1:9001 ${backups}`)}
    until quorate status -s 127.0.0.1:9001 >status && grep -q 'newest backup: ' status; do
      ${isRunning(1)}; ${isRunning(2)}; sleep 90
    done`);
  const count = await guest.run(`${shell(1)} 'SELECT count(*) FROM item'`);
  expect(count).toContain(String(WRITES * ROWS_PER_WRITE));
  for (const n of [1, 2]) {
    const usage =
      await guest.run(`grep VmHWM /proc/$(docker inspect --format '{{.State.Pid}}' n${n})/status
      docker exec n${n} cat /sys/fs/cgroup/memory.events`);
    console.log(`n${n}: ${usage.split('\n')[0]}`);
    expect(usage).toContain('oom_kill 0');
    // A quarter of the guest's own memory would be several times as much.
    expect(await metric(n, 'quorate_page_memory_bytes')).toBeLessThan((LIMIT_MIB * MIB) / 3);
  }
});

test.each([
  { n: 3, limitMib: LIMIT_MIB, readers: 1 },
  { n: 4, limitMib: 1024, readers: 2 },
])('a node with $limitMib MiB has $readers reader threads', async ({ n, limitMib, readers }) => {
  const body = JSON.stringify({ requests: [{ type: 'execute', stmt: { sql: SLOW_READ } }] });
  // Readers start when they are needed, and are the only threads with a lower priority.
  const threads =
    await guest.run(`docker rm --force $(docker ps --quiet --all) >/dev/null 2>&1 || true
    ${start(n, limitMib)}
    ${shell(n)} 'CREATE TABLE item (body)' >/dev/null
    for i in 1 2 3 4; do curl -s --max-time 25 127.0.0.1:808${n}/app/v2/pipeline -d '${body}' >/dev/null & sleep 5; done
    wait
    ps -L -o ni= -p $(docker inspect --format '{{.State.Pid}}' n${n}) | awk '$1 > 0' | wc -l`);
  expect(Number(threads)).toBe(readers);
});
