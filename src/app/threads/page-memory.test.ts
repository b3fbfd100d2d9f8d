import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { LIMITS } from '../../common/base/index.ts';
import { Node } from '../../core/node/index.ts';
import { startNode } from '../start-node.ts';

const MIB = 1024 * 1024;

test.each([
  ['little memory', { memoryBytes: 64 * MIB }, 4 * MIB],
  ['enough memory', { memoryBytes: 128 * MIB }, LIMITS.logMemoryBytes],
  ['a limit of its own', { memoryBytes: 64 * MIB, limits: { logMemoryBytes: MIB } }, MIB],
])('a node with %s keeps the documented amount of log in memory', async (_, options, bytes) => {
  const dir = mkdtempSync(join(tmpdir(), 'quorate-memory-'));
  const start = vi.spyOn(Node, 'start').mockRejectedValue(new Error('not started'));
  onTestFinished(() => {
    start.mockRestore();
    rmSync(dir, { recursive: true });
  });
  const place = { dir, address: '127.0.0.1:9001', bind: '127.0.0.1:0' };
  await expect(startNode({ ...place, ...options, threads: false })).rejects.toThrow('not started');
  const [{ limits }] = start.mock.calls[0];
  expect({ ...LIMITS, ...limits }.logMemoryBytes).toBe(bytes);
});
