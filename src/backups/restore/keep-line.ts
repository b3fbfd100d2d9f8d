import { parseLine, QuorateError } from '../../common/base/index.ts';
import { recordDecision } from '../storage/decisions.ts';
import { describeLine } from '../storage/line-description.ts';
import { linesWithBackups, listLines } from '../storage/line-listing.ts';
import { judgeLines, type LineState } from '../storage/line-verdict.ts';
import { selectorOf } from '../storage/lines.ts';
import { hostReader } from '../storage/log-entries.ts';
import type { BackupStorage } from '../storage/storage.ts';

export interface DescribedLine {
  /** The name that `--cluster` and `keepLine` take. */
  readonly line: string;
  readonly state: LineState;
  readonly description: string;
}

/** Lists the lines of all clusters in a destination. Throws its read errors. */
export async function describeLines(storage: BackupStorage): Promise<readonly DescribedLine[]> {
  const reader = hostReader(storage);
  const folders = await storage.folders();
  const clusters = new Set(linesWithBackups(folders).map((name) => parseLine(name).origin));
  const described: DescribedLine[] = [];
  for (const cluster of [...clusters].sort()) {
    const verdict = judgeLines(await listLines(reader, folders, cluster, undefined));
    for (const [name, { state }] of verdict) {
      const description = await describeLine(reader, folders, name, undefined);
      described.push({ line: selectorOf(name), state, description });
    }
  }
  return described;
}

/**
 * Records in the destination that a cluster goes on in this line, and resolves to its other lines, which are now retired.
 * Deletes nothing. Throws OPTIONS if the line has no backup, and the errors of the storage.
 */
export async function keepLine(storage: BackupStorage, line: string): Promise<readonly string[]> {
  const folders = await storage.folders();
  const all = linesWithBackups(folders);
  const kept = all.find((name) => selectorOf(name) === line);
  if (kept === undefined) {
    const known =
      all.length === 0 ? 'It has no backups' : `Its lines are ${all.map(selectorOf).join(', ')}`;
    throw new QuorateError('OPTIONS', `${storage.url} has no line "${line}". ${known}`);
  }
  const listing = await listLines(hostReader(storage), folders, kept, undefined);
  await recordDecision(storage, listing, kept);
  return listing.lines.filter(({ name }) => name !== kept).map(({ name }) => selectorOf(name));
}
