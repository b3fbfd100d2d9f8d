import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startShellWorld } from '../../../test/support/cli/shell-world.ts';
import { directoryForTest } from '../../../test/support/temporary-directory.ts';

test('a script with invalid bytes says whether a part of it has run', async () => {
  const world = await startShellWorld();
  onTestFinished(() => world.close());
  const path = join(directoryForTest('script'), 'seed.sql');
  const run = async (database: string, commentLines: number): Promise<unknown[]> => {
    const comments = `-- ${'x'.repeat(1000)}\n`.repeat(commentLines);
    writeFileSync(path, `create table a (x);\n${comments}insert into a values ('Zoë');`, 'latin1');
    const { error } = await world.run(database, `.read "${path}"`);
    const { text } = await world.run(database, 'select count(*) from sqlite_schema;');
    expect(error).toContain('is not valid UTF-8');
    return [text, error.includes('what it has committed stays')];
  };
  expect(await run('short', 1)).toEqual(['0\n', false]);
  expect(await run('long', 2000)).toEqual(['1\n', true]);
});
