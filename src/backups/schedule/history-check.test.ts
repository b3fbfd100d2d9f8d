import { expect, test } from 'vitest';
import { anchorOf, WrittenArchive } from '../../../test/support/backups/written-archive.ts';
import type { BackupReport } from '../../common/base/index.ts';
import { crc32 } from '../../common/wire/index.ts';
import type { LogEvidence } from '../../core/node/index.ts';
import { backupName } from '../storage/manifest.ts';
import type { ClaimResult, Claims } from './claims.ts';
import { HistoryCheck } from './history-check.ts';
import { hostPlatform } from './host-platform.ts';
import type { BackupContext } from './make-backup.ts';

/** A node whose archive ends at entry 20, which has left its log. */
function compactedNode(otherReports: Partial<BackupReport>[] = []) {
  const archive = new WrittenArchive();
  const { storage } = archive;
  const backup = archive.addBackup(2);
  const checksum = crc32(archive.addLog(backup, 'a', 3, 20));
  let evidence: Partial<LogEvidence> = {};
  const context: unknown = {
    storage,
    platform: hostPlatform(storage.url, storage),
    node: { logEvidence: async () => ({ applied: 90, checksums: new Map(), ...evidence }) },
    log: () => undefined,
  };
  const claims: Partial<Claims> = { beginLine: async (_, name) => name };
  const history = new HistoryCheck(
    context as BackupContext,
    claims as Claims,
    async () => otherReports as BackupReport[],
  );
  const lineWith = async (given: Partial<LogEvidence>): Promise<string> => {
    evidence = given;
    const claim = { cluster: 'one', last: { name: backupName(backup) } } as ClaimResult;
    return (await history.chooseLine(claim, new AbortController().signal)).cluster;
  };
  return { archive, lineWith, archived: { last: 20, time: 20_000, checksum } };
}

test('a recovery is remembered after a snapshot has erased its trace (LINE)', async () => {
  expect(await compactedNode().lineWith({})).toBe('oneline2');
  const { lineWith } = compactedNode();
  expect(await lineWith({ recoveredAt: 80 })).toBe('one');
  expect(await lineWith({})).toBe('one');
});

test.each([
  ['all archived entries', { lastIndex: 20, lastTerm: 1 }, 'one'],
  ['a shorter log', { lastIndex: 19, lastTerm: 1 }, 'oneline2'],
  ['a longer log of an earlier term', { lastIndex: 25, lastTerm: 0 }, 'oneline2'],
])('a recovery from a survivor with %s (LINE)', async (_, end, line) => {
  const evidence = { recoveredAt: 80, recovery: { ...end, index: 80 } };
  expect(await compactedNode().lineWith(evidence)).toBe(line);
});

test.each([
  ['the same content', {}, 'one'],
  ['no checksum, as from 0.5.0', { checksum: 0 }, 'one'],
  ['the same name, but other content', { checksum: 1 }, 'oneline2'],
])('the record of the last archived file has %s', async (_, change, line) => {
  const { lineWith, archived } = compactedNode();
  expect(await lineWith({ archived: { ...archived, ...change } })).toBe(line);
});

test('after a kill during an upload, the archive may end with either recorded file (LINE)', async () => {
  const { archived: end } = compactedNode();
  const [earlier, later] = [19, 21].map((last) => ({ last, time: last * 1_000, checksum: 1 }));
  expect(await compactedNode().lineWith({ archived: earlier, archiving: end })).toBe('one');
  expect(await compactedNode().lineWith({ archived: end, archiving: later })).toBe('one');
  expect(await compactedNode().lineWith({ archived: earlier, archiving: later })).toBe('oneline2');
});

test.each([
  ['has proven this line', 'own', 'one', 'one'],
  ['has not checked it yet', 'pending', 'one', 'oneline3'],
  ['has proven another line', 'own', 'oneline2', 'oneline3'],
] as const)(
  'a copy has begun a later line, and another member %s (LINE)',
  async (_, history, cluster, line) => {
    const last = backupName({ time: 2_000, index: 2, cluster });
    const { archive, lineWith, archived } = compactedNode([{ history, last }]);
    const branch = { parents: [{ line: 'one', end: 20 }], anchor: anchorOf('b', 22) };
    archive.addBackup(22, { cluster: 'oneline2', branch });
    expect(await lineWith({ archived })).toBe(line);
  },
);
