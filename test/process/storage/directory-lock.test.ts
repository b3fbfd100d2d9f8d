import { spawnSync } from 'node:child_process';
import { readdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { afterAll, describe, expect, test } from 'vitest';
import { Program } from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* Two containers with one volume: each has a network of its own, and the program `flock` is missing in both. */

const root = directoryForFile('lock');
const writer = join(root, 'writer.mjs');
const library = new URL('../../../dist/index.js', import.meta.url).href;
const canUnshare = spawnSync('unshare', ['-rn', 'true']).status === 0;

/** Writes rows with rising numbers, and says of each when it was acknowledged. */
writeFileSync(
  writer,
  `import { startNode } from ${JSON.stringify(library)};
const [dir, name] = process.argv.slice(2);
try {
  const node = await startNode({ dir, address: '127.0.0.1:9001', log: ({ message }) => console.log(name, 'log', message) });
  node.on('stopped', ({ reason }) => { console.log(name, 'stopped', reason); process.exit(4); });
  const db = node.database('app');
  await db.execute('CREATE TABLE IF NOT EXISTS t (name, n)');
  console.log(name, 'found', JSON.stringify(await db.query('SELECT name, max(n) AS n FROM t GROUP BY name')));
  for (let n = 0; ; n++) {
    await db.execute('INSERT INTO t VALUES (?, ?)', [name, n]);
    console.log(name, 'acknowledged', n);
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
} catch (error) {
  console.log(name, 'failed', error.code, error.message);
  process.exit(3);
}
`,
);

function container(dir: string, name: string): Program {
  const inner = `PATH=$PATH:/usr/sbin:/sbin ip link set lo up; PATH=/nowhere exec "${process.execPath}" "${writer}" "${dir}" ${name}`;
  return new Program(['unshare', '-rn', 'sh', '-c', inner]);
}

afterAll(async () => {
  await Program.killAll();
});

describe.runIf(canUnshare)('a data directory on a volume of two containers', () => {
  test('serves one of them; after a kill the next one goes on at once', async () => {
    const dir = join(root, 'killed');
    const first = container(dir, 'first');
    await first.says('first acknowledged 3');
    const second = await container(dir, 'second').finish();
    expect(second.code).toBe(3);
    expect(second.stdout).toMatch(/DIRECTORY_LOCKED process \d+ on .* is using the data directory/);
    await first.stop('SIGKILL');
    const third = container(dir, 'third');
    await third.says('third acknowledged 1');
    expect(third.stdout).toMatch(/third found \[{"name":"first","n":\d+}\]/);
    expect(third.stdout).not.toContain('waiting');
    await third.stop('SIGKILL');
  });

  test('a node that was paused while another host took over writes nothing more', async () => {
    const dir = join(root, 'frozen');
    const frozen = container(dir, 'frozen');
    await frozen.says('frozen acknowledged 3');
    frozen.signal('SIGSTOP');
    // As if it ran on another host, where nobody can ask for the process.
    const claim = readdirSync(dir).find((name) => /^quorate-lock-[\w-]+$/.test(name)) ?? '';
    const elsewhere = claim.replace(/-[0-9a-f]{8}-/, '-ffffffff-');
    renameSync(join(dir, claim), join(dir, elsewhere));
    const next = container(dir, 'next');
    await next.says('next acknowledged 1');
    const before = frozen.stdout;
    frozen.signal('SIGCONT');
    const { code, stdout } = await frozen.finish();
    // What it had been told before it stood still may be printed late.
    const late = stdout.slice(before.length).match(/frozen acknowledged/g) ?? [];
    expect(late.length).toBeLessThanOrEqual(1);
    expect([3, 4]).toContain(code);
    const seen = Number(/frozen","n":(\d+)/.exec(next.stdout)?.[1]);
    const told = [...stdout.matchAll(/frozen acknowledged (\d+)/g)].map(([, n]) => Number(n));
    expect(Math.max(...told)).toBeLessThanOrEqual(seen);
    await next.stop('SIGKILL');
    const after = container(dir, 'after');
    await after.says('after acknowledged 1');
    await after.stop('SIGKILL');
  });
});
