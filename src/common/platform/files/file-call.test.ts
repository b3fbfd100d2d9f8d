import { execFileSync } from 'node:child_process';
import { closeSync, mkdtempSync, openSync, read, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { fileCall, startFileThread } from './file-call.ts';

const READS = 8;

test.skipIf(process.platform === 'win32')(
  'the calls of a node do not wait for a thread pool that has been taken just after they began',
  async () => {
    const directory = mkdtempSync(join(tmpdir(), 'quorate-file-call-'));
    execFileSync('mkfifo', [join(directory, 'pipe')]);
    const pipe = openSync(join(directory, 'pipe'), 'r+');
    const file = openSync(join(directory, 'file'), 'w+');
    await startFileThread();
    const calls = [
      fileCall('read', ['read', file, new Uint8Array(1), 0, 1, 5]),
      fileCall('write', ['writev', file, [Uint8Array.of(1)], 0]),
      fileCall('sync', ['fdatasync', file]),
    ];
    // Reads of an empty pipe keep all threads of the pool.
    const reads = Array.from({ length: READS }, () =>
      promisify(read)(pipe, Buffer.alloc(1), 0, 1, null),
    );
    onTestFinished(async () => {
      writeSync(pipe, 'x'.repeat(READS));
      await Promise.all([...reads, ...calls]);
      for (const descriptor of [pipe, file]) closeSync(descriptor);
      rmSync(directory, { recursive: true });
    });
    expect(await Promise.all(calls)).toEqual([0, 1, undefined]);
  },
);
