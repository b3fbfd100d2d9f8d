import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { freePort, NodeProcess } from '../support/processes/processes.ts';
import { answerOf } from '../support/processes/program.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { buildCNode, interoperabilityRequired } from './peers.ts';

const root = directoryForFile('import-on-dqlite');
const program = join(root, 'c-node');
const missing = await buildCNode(program);

test.skipIf(missing !== undefined && !interoperabilityRequired)(
  'a file is imported atomically, or in batches, under a C leader',
  async () => {
    const node = NodeProcess.c(program, 1, await freePort(), mkdtempSync(join(root, 'data-')), 100);
    onTestFinished(() => node.stop('SIGKILL').then(() => undefined));
    await node.start();
    const path = join(root, 'rows.csv');
    const shell = async (command: string): Promise<string> =>
      (await answerOf(['shell', '-s', node.address, '-m', 'list', 'app', command])).said;
    await shell('CREATE TABLE t(n INTEGER UNIQUE, s TEXT)');
    writeFileSync(path, 'n,s\n1,a\n2,b\n3,c\n3,d\n');
    expect(await shell(`.import "${path}" t`)).toMatch(/line 5: UNIQUE.*nothing was imported/);
    expect(await shell(`.import --batch 2 "${path}" t`)).toContain('--from-line 4');
    writeFileSync(path, 'n,s\n1,a\n2,b\n3,c\n4,d\n');
    expect(await shell(`.import --from-line 4 "${path}" t`)).toBe('');
    expect(await shell('SELECT group_concat(n || s) FROM t')).toBe('1a,2b,3c,4d');

    // The conflict is in a later statement of the batch, which is then sent again row by row.
    await shell('CREATE TABLE late(n INTEGER UNIQUE ON CONFLICT IGNORE, s TEXT)');
    writeFileSync(path, `n,s\n${',a\n'.repeat(1_000)}1,b\n1,c\n`);
    expect(await shell(`.import -v "${path}" late`)).toMatch(/skipped 1 row .*\n1001 rows$/);
    expect(await shell('SELECT count(*), max(s) FROM late')).toBe('1001|b');
    writeFileSync(path, '{"n": 1, "s": "d"}');
    expect(await shell(`.import --on-conflict update "${path}" late`)).toBe('');
    expect(await shell('SELECT count(*), max(s) FROM late')).toBe('1001|d');
  },
);
