import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createClient } from '../../src/adapters/libsql/index.ts';
import { connect } from '../../src/index.ts';
import { freePort, NodeProcess } from '../support/processes/processes.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { buildRelease, PREVIOUS_RELEASE } from './earlier-releases.ts';
import { expectSettledWrites } from './settled-writes.ts';

const root = directoryForFile('settled-writes');

test('writes are settled before and after the upgrade of a leader, and after a downgrade', async () => {
  const { program: older } = await buildRelease(PREVIOUS_RELEASE, join(root, 'release'));
  const port = await freePort();
  await using database = connect({ servers: [`127.0.0.1:${port}`], database: 'app' });
  const client = createClient({ database });
  for (const [i, program] of [older, undefined, older].entries()) {
    const leader = NodeProcess.inPlace(port, join(root, 'node'), [], program);
    onTestFinished(async () => {
      await leader.stop('SIGKILL');
    });
    await leader.start();
    const [, { rows }] = await client.batch(
      [
        'create table if not exists start (n)',
        'insert into start values (1) returning rowid as id',
      ],
      'write',
    );
    expect(rows[0].id).toBe(i + 1);
    await expectSettledWrites(database);
    await leader.stop();
  }
});
