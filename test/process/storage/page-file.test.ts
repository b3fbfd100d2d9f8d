import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import {
  Program,
  quorate,
  quorateInProcess,
  startProgram,
} from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

const root = directoryForFile('pages');

afterAll(async () => {
  await Program.killAll();
});

/** 2 MB in rows that differ. */
const ROWS = `with recursive c(n) as (select 1 union all select n + 1 from c where n < 2000)
  insert into t(x) select randomblob(1000) from c;`;
const LOOK = 'select count(*), sum(length(x)) from t; pragma integrity_check';

test('a killed node starts with the pages on its disk, and without them when they are damaged', async () => {
  const directory = join(root, 'n');
  const { program, address } = await startProgram(directory);
  const run = (sql: string, how = quorateInProcess) =>
    how(['shell', '-s', address, '--mode', 'csv', 'app', sql]);
  await run('create table t (id integer primary key, x blob)');
  await run(ROWS.repeat(15));
  const pages = join(directory, 'quorate-pages');
  await expect
    .poll(() => existsSync(pages) && statSync(pages).size > 16_000_000, { timeout: 30_000 })
    .toBe(true);
  await expect.poll(() => existsSync(join(directory, 'quorate-checkpoint'))).toBe(true);
  const before = (await run(LOOK)).stdout;
  expect(before).toContain('30000,30000000');
  await program.stop('SIGKILL');

  const second = await startProgram(directory, [], address);
  await run('delete from t where id = 5');
  await run('insert into t values (5, zeroblob(1000))');
  expect((await run(LOOK)).stdout).toBe(before);
  await second.program.stop('SIGKILL');

  const image = readFileSync(pages);
  // Not page 1, which a start looks at.
  for (let at = 8_000_000; at < 9_000_000; at += 4096) image[at] ^= 1;
  writeFileSync(pages, image);
  const third = await startProgram(directory, [], address);
  // It ends when somebody needs such a page, and gives no wrong answer.
  const asked = run(LOOK, quorate);
  expect((await third.program.finish()).stderr).toMatch(
    /page \d+ of .*quorate-pages is damaged or unreadable: it has a wrong checksum. Restart the node/,
  );
  await startProgram(directory, [], address);
  expect([before, '']).toContain((await asked).stdout);
  expect((await run(LOOK)).stdout).toBe(before);
});
