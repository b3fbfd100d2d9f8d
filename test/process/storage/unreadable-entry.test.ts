import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { logIndex } from '../../../src/common/base/index.ts';
import { openDisk } from '../../../src/common/platform/index.ts';
import { openLog } from '../../../src/core/log/index.ts';
import {
  Program,
  quorateInProcess,
  startInProcess,
  stopAll,
} from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

const root = directoryForFile('unreadable');

afterAll(async () => {
  await stopAll();
});

/** What an older release meets that is started on the directory of a newer one. */
async function appendUnknownCommand(directory: string): Promise<void> {
  const { log, recovered } = await openLog(await openDisk(directory));
  const entry = {
    term: recovered.lastTerm,
    type: 'command',
    data: new Uint8Array(64).fill(99),
  } as const;
  await log.persist([
    { kind: 'append', first: logIndex(recovered.lastIndex + 1), entries: [entry] },
  ]);
  await log.close();
}

test.each(['on', 'off'])(
  'a node that cannot read its log does not start, and never says that it serves: threads %s',
  async (threads) => {
    const directory = join(root, threads);
    const node = await startInProcess(directory);
    const { address } = node;
    await quorateInProcess(['shell', '-s', address, 'app', 'create table t (x)']);
    await node.close();
    await appendUnknownCommand(directory);
    const again = Program.quorate([
      'start',
      '--dir',
      directory,
      '--address',
      address,
      '--threads',
      threads,
    ]);
    expect(await again.finish(20_000)).toMatchObject({
      code: 1,
      stdout: '',
      stderr: expect.stringMatching(
        /FORMAT_UNSUPPORTED.*a newer release of Quorate wrote it.*Nothing was changed/s,
      ),
    });
  },
);
