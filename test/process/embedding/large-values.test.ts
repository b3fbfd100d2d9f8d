// The pipe frees large buffers once they have crossed it. Whoever still used one would find it empty.
import { randomBytes } from 'node:crypto';
import { expect, onTestFinished, test } from 'vitest';
import type { Executor } from '../../../dist/index.js';
import { startLeaderAndFollower } from '../../support/leader-and-follower.ts';

const SIZES = [10, 60_000, 65_536, 70_000, 1_000_000, 0, 300_000];
const INSERT = 'insert into photo values (?) returning content';
const ALL = 'select content from photo order by rowid';

test.each([true, false])(
  'large values arrive whole on every path; threads: %s',
  async (threads) => {
    const nodes = await startLeaderAndFollower('large-values', threads);
    onTestFinished(() => nodes.close());
    const db = nodes.leader.database('app');
    await db.execute('create table photo (content)');
    const blobs = SIZES.map((size) => randomBytes(size));
    const expectAll = (rows: readonly Readonly<Record<string, unknown>>[]): void => {
      const found = rows.map(({ content }, i) => blobs[i].equals(content as Uint8Array));
      expect(found).toEqual(blobs.map(() => true));
    };
    const writeAndRead = async (executor: Executor): Promise<void> => {
      await executor.execute('delete from photo');
      const returned = await Promise.all(blobs.map((blob) => executor.query(INSERT, [blob])));
      expectAll(returned.flat());
      expectAll(await executor.query(ALL));
      const streamed = [];
      for await (const row of executor.stream(ALL)) streamed.push(row);
      expectAll(streamed);
      const [first, second] = await executor.batch([ALL, ALL]);
      expectAll(first.rows);
      expectAll(second.rows);
    };
    await writeAndRead(db);
    for (const mode of ['write', 'deferred', 'concurrent'] as const) {
      await db.transaction(writeAndRead, { mode });
      expectAll(await db.query(ALL));
    }
  },
);
