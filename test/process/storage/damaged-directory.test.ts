import { readdirSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import {
  Program,
  quorateInProcess,
  startInProcess,
  stopAll,
} from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

const root = directoryForFile('damaged');

afterAll(async () => {
  await stopAll();
});

test.each([
  [1, undefined],
  [2, 'ab'.repeat(32)],
] as const)(
  'a single node with a cut log and an empty info.yaml is rescued as the manual says: format %i',
  async (raftLogFormat, encryptionKey) => {
    const dir = join(root, `data-${raftLogFormat}`);
    const [saved, keyFile] = [`${dir}.sqlite`, `${dir}.key`];
    writeFileSync(keyFile, encryptionKey ?? '', { mode: 0o600 });
    const key = encryptionKey === undefined ? [] : ['--key-file', keyFile];
    const quorate = (...words: string[]) => quorateInProcess([...words, ...key]);
    const node = await startInProcess(dir, { raftLogFormat, encryptionKey });
    await node.database('app').execute('create table t (id integer primary key)');
    for (let i = 0; i < 30; i++) await node.database('app').execute('insert into t default values');
    await node.close();
    const [segment] = readdirSync(dir)
      .filter((name) => /^\d+-\d+$/.test(name))
      .sort()
      .reverse();
    truncateSync(join(dir, segment), statSync(join(dir, segment)).size - 16);
    truncateSync(join(dir, 'info.yaml'));
    const lost = `log entry ${Number(segment.split('-')[1])}`;

    const report = await quorate('inspect', dir);
    expect(report.code).toBe(1);
    for (const part of [`has lost ${lost}.`, 'info.yaml is damaged', `at ${node.address}`])
      expect(report.stdout).toContain(part);
    for (const command of [
      ['dump', dir, 'app', saved],
      ['recover', dir],
    ]) {
      const stderr = expect.stringMatching(`${lost}.*--until-damage`);
      expect(await quorate(...command)).toMatchObject({ code: 1, stderr });
      const stdout = expect.stringContaining(lost);
      expect(await quorate(...command, '--until-damage')).toMatchObject({ code: 0, stdout });
    }
    const count = 'select count(*) as n from t';
    expect((await new Program(['sqlite3', saved, count]).finish()).stdout).toBe('29\n');
    expect(await quorate('inspect', dir)).toMatchObject({ code: 0 });
    const recovered = await startInProcess(dir, { address: node.address, encryptionKey });
    await recovered.database('app').execute('insert into t default values');
    expect(await recovered.database('app').first(count)).toEqual({ n: 30 });
    await recovered.close();
  },
);
