import { scrypt } from 'node:crypto';
import { closeSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'rolldown';
import { expect, test } from 'vitest';
import { longTest } from '../../../../test/support/long-test.ts';
import { directoryForFile } from '../../../../test/support/temporary-directory.ts';
import { openDisk } from '../disk/disk.ts';
import { type FileTask, FileThread } from './file-thread.ts';

const directory = directoryForFile('file-thread');

const QUEUED = 60;

/** Passwords that an application hashes, enough to keep the runtime's threads busy for seconds. */
class Hashing {
  finished = 0;
  #isOver = false;

  constructor() {
    for (let i = 0; i < QUEUED; i++) this.#next();
  }

  #next(): void {
    scrypt('password', 'salt', 64, { N: 1024 }, () => {
      this.finished++;
      if (!this.#isOver) this.#next();
    });
  }

  end(): void {
    this.#isOver = true;
  }
}

longTest('durable writes do not wait behind hashes that an application computes', async () => {
  const disk = await openDisk(directory);
  const file = await disk.open('log', 'create');
  await file.writeDurable(0, [new Uint8Array(10)]);
  const hashing = new Hashing();
  // The first calls may wait until the thread runs.
  let during = QUEUED;
  for (let at = 1; at < 100 && during >= QUEUED / 2; at++) {
    const before = hashing.finished;
    await file.writeDurable(10 * at, [Uint8Array.of(1, 2, 3, 4), Uint8Array.of(5, at)]);
    await disk.syncDirectory();
    during = hashing.finished - before;
  }
  expect(during).toBeLessThan(QUEUED / 2);
  await file.writeDurable(1, [Uint8Array.of(7), new Uint8Array(9_000_000).fill(8)]);
  await file.truncate(8_500_000);
  await file.sync();
  await disk.rename('log', 'renamed');
  hashing.end();
  await file.close();
  const bytes = readFileSync(join(directory, 'renamed'));
  expect(bytes.length).toBe(8_500_000);
  expect([...bytes.subarray(0, 3)]).toEqual([0, 7, 8]);
  expect(bytes.subarray(2).every((byte) => byte === 8)).toBe(true);
  await disk.remove('renamed');
  await disk.remove('renamed');
  expect(await disk.list()).toEqual([]);
  await expect(disk.rename('renamed', 'other')).rejects.toMatchObject({
    name: 'DiskError',
    code: 'ENOENT',
  });
});

test('a failure has the code of the operating system', async () => {
  const thread = new FileThread();
  const run = (task: FileTask) =>
    new Promise((resolve) => thread.run(task, (error, value) => resolve(error ?? value)));
  writeFileSync(join(directory, 'file'), 'x');
  expect(await run(['utimes', join(directory, 'file'), 1000, 1000])).toBeUndefined();
  expect(await run(['utimes', join(directory, 'none'), 1000, 1000])).toMatchObject({
    code: 'ENOENT',
  });
  expect(await run(['writev', 9999, [Uint8Array.of(1)], 0])).toMatchObject({ code: 'EBADF' });
});

test('a write contains only its own bytes, whatever was in the reused memory before', async () => {
  const thread = new FileThread();
  const path = join(directory, 'again');
  const descriptor = openSync(path, 'w');
  const write = (position: number, ...chunks: Uint8Array[]) =>
    new Promise((resolve) => {
      thread.run(['writev', descriptor, chunks, position], (error, value) =>
        resolve(error ?? value),
      );
    });
  const long = new Uint8Array(100_000).fill(1);
  expect(await write(0, long)).toBe(100_000);
  const both = [write(100_000, Uint8Array.of(2), Uint8Array.of(3, 4)), write(100_003, long)];
  expect(await Promise.all(both)).toEqual([3, 100_000]);
  expect(await write(200_003, Uint8Array.of(5))).toBe(1);
  closeSync(descriptor);
  const expected = [...long, 2, 3, 4, ...long, 5];
  expect(Buffer.compare(readFileSync(path), Buffer.from(expected))).toBe(0);
});

test('a thread that waits for its next task can be ended', async () => {
  const thread = new FileThread();
  await new Promise((resolve) => thread.run(['readdir', directory], resolve));
  thread.end();
  await expect.poll(() => thread.failure?.message, { timeout: 20_000 }).toMatch(/has exited/);
});

test('the thread works in a bundle whose functions call helpers of the bundler', async () => {
  const file = join(directory, 'bundle.cjs');
  await build({
    input: fileURLToPath(new URL('file-thread.ts', import.meta.url)),
    platform: 'node',
    // Like `__name` of esbuild's --keep-names, this helper exists only at the top of the bundle.
    transform: { define: { Atomics: '__helper' } },
    output: { file, format: 'cjs', intro: 'const __helper = globalThis.Atomics;' },
  });
  const thread: FileThread = new (createRequire(import.meta.url)(file).FileThread)();
  const listed = await new Promise((resolve) =>
    thread.run(['readdir', directory], (error, names) => resolve(error ?? names)),
  );
  thread.end();
  expect(listed).toContain('bundle.cjs');
});
