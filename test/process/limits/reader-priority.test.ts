import { existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { getPriority, tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { expect, test } from 'vitest';
import { startNode } from '../../../dist/index.js';
import { freePort } from '../../support/processes/processes.ts';

/** Priorities of the threads of this process, the most urgent first. */
function priorities(): number[] {
  const threads = readdirSync('/proc/self/task').map(Number);
  return threads.flatMap(priorityOf).toSorted((a, b) => a - b);
}

/** Returns nothing for a thread that has ended since it was listed. */
function priorityOf(thread: number): number[] {
  try {
    return [getPriority(thread)];
  } catch (error) {
    if (existsSync(`/proc/self/task/${thread}`)) throw error;
    return [];
  }
}

test.runIf(process.platform === 'linux')(
  'only threads for long queries leave the processors to others',
  async () => {
    const dir = mkdtempSync(join(tmpdir(), 'quorate-priority-'));
    const node = await startNode({ dir, address: `127.0.0.1:${await freePort()}` });
    await node.ready();
    const db = node.database('app');
    const usual = getPriority();
    await db.execute('CREATE TABLE t (a)');
    expect(priorities().filter((each) => each !== usual)).toEqual([]);
    const count =
      'WITH RECURSIVE n(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM n LIMIT 100000) SELECT count(*) AS n FROM n';
    expect(await db.query(count)).toEqual([{ n: 100_000 }]);
    expect(priorities().filter((each) => each !== usual)).toEqual([Math.min(19, usual + 5)]);
    await node.close();
    rmSync(dir, { recursive: true });
  },
);
