import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { freePort } from '../../support/processes/processes.ts';

const CHECKOUT = fileURLToPath(new URL('../../..', import.meta.url));

/** What a program says that is given on the command line. */
function runInline(program: string): string {
  const args = ['--input-type=module', '-e', program];
  return execFileSync(process.execPath, args, { cwd: CHECKOUT, encoding: 'utf8', timeout: 30_000 });
}

test('the thread for files starts in a program that is given on the command line', () => {
  const program = `
    import { FileThread } from './dist/common/platform/files/file-thread.js';
    const thread = new FileThread();
    thread.run(['readdir', '.'], (error) => console.log(error ?? 'done'));`;
  expect(runInline(program)).toBe('done\n');
});

test('a program that is given on the command line can start a node', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'quorate-inline-'));
  const options = JSON.stringify({ dir, address: `127.0.0.1:${await freePort()}` });
  const program = `
    import { startNode } from 'quorate';
    const node = await startNode(${options});
    await node.ready();
    console.log(await node.database('app').query('select 1 as one'));
    await node.close();`;
  try {
    expect(runInline(program)).toBe('[ { one: 1 } ]\n');
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
});
