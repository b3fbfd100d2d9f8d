import { type InspectedDirectory, inspectDirectory } from '../../app/index.ts';
import { PAGE_SIZE_BYTES, sizeText } from '../../common/base/index.ts';
import { type CommandInput, KEY_FILE_OPTION, keyFileOf } from '../../settings/index.ts';
import type { Command } from '../command.ts';
import { reportTable } from '../tables/format-table.ts';
import { printResult } from '../terminal/output.ts';
import { withProgress } from '../terminal/progress-line.ts';

export const inspectCommand: Command = {
  name: 'inspect',
  summary: 'show what a data directory contains, and what is wrong with it',
  usage: 'quorate inspect DIR [--key-file FILE] [--json]',
  description:
    'Reads the data directory of a Quorate or C dqlite node, and verifies all checksums. It changes and locks ' +
    'nothing, so it also works while the node is running, after a crash, and on a read-only file system.\n\n' +
    'The report says up to which entry the log is known to be committed, judging from this directory alone. Later ' +
    'entries are usually committed too.\n\n' +
    'The exit code is 0 if the directory is intact. It is 1 if there is a problem, and the report then says what ' +
    'to do.',
  options: { ...KEY_FILE_OPTION, '--json': 'print JSON; node ids are strings' },
  examples: ['quorate inspect data/1', 'quorate inspect data/1 --json'],
  run: runInspect,
};

async function runInspect(input: CommandInput): Promise<number> {
  const [dir] = input.exactArguments(1, 'specify exactly one data directory');
  const report = await withProgress(
    (done, total) => `read ${sizeText(done)} of ${sizeText(total)}`,
    (progress) => inspectDirectory(dir, progress, keyFileOf(input)),
  );
  printResult(input, reportJson(report), () => textOf(report));
  return report.ok ? 0 : 1;
}

/** Prepares the report for JSON. Node ids become strings, because they are too large for a JSON number. */
function reportJson({ owner, vote, members, databases, ...rest }: InspectedDirectory): object {
  return {
    ...rest,
    id: owner?.id.toString(),
    address: owner?.address,
    vote: vote === 0n ? undefined : vote.toString(),
    members: members.map((member) => ({ ...member, id: member.id.toString() })),
    databases: databases.map(({ name, pages }) => ({ name, bytes: pages * PAGE_SIZE_BYTES })),
  };
}

function textOf(report: InspectedDirectory): string {
  const { directory, ok, owner, usedBy, term, vote, problems, notes } = report;
  const state = ok ? 'intact' : 'NOT INTACT';
  const lines = [`${directory}: ${state}${usedBy === undefined ? '' : `, in use by ${usedBy}`}`];
  for (const problem of problems) lines.push('', problem);
  lines.push('');
  if (owner !== undefined) lines.push(`node ${owner.id} at ${owner.address}`);
  if (report.cluster !== '') lines.push(`cluster ${report.cluster}`);
  if (term > 0) lines.push(`term ${term}, ${vote === 0n ? 'no vote' : `voted for node ${vote}`}`);
  lines.push(logLine(report));
  if (report.checkpointIndex > 0) {
    lines.push(
      `quorate-pages: contains all data up to log entry ${report.checkpointIndex}; a restart resumes from there`,
    );
  }
  // Omit the notes on the data files if a node is using them: a write in progress would be reported as a torn write.
  if (usedBy === undefined) for (const note of notes) lines.push(`note: ${note}`);
  return [...lines, ...tablesOf(report)].join('\n');
}

function logLine({ firstIndex, lastIndex, lastTerm, committed }: InspectedDirectory): string {
  if (lastIndex === 0) return 'no log';
  const begin =
    firstIndex > lastIndex ? 'no entries after the snapshot' : `begins at entry ${firstIndex}`;
  // Print the log's end as TERM:INDEX, which `quorate recover` accepts to find the newest of several nodes' logs.
  return `log: ${begin}, ends at ${lastTerm}:${lastIndex} (term:entry), known to be committed up to entry ${committed}`;
}

function tablesOf({ members, databases, segments, snapshots }: InspectedDirectory): string[] {
  const files = [
    ...snapshots.map((file) => fileRow(file, `all up to ${file.last}`)),
    ...segments.map((file) =>
      fileRow(file, file.last === 0 ? '' : `${file.first} to ${file.last}`),
    ),
  ];
  return [
    ...table(
      ['member', 'address', 'role'],
      members.map(({ id, address, role }) => [String(id), address, role]),
    ),
    ...table(
      ['database', 'size'],
      databases.map(({ name, pages }) => [name, sizeText(pages * PAGE_SIZE_BYTES)]),
    ),
    ...table(['file', 'entries', 'size', 'checksums'], files),
  ];
}

function fileRow(file: InspectedDirectory['snapshots'][number], entries: string): string[] {
  return [
    file.name,
    entries,
    sizeText(file.sizeBytes),
    file.problem === undefined ? 'ok' : 'DAMAGED',
  ];
}

function table(columns: readonly string[], rows: readonly string[][]): string[] {
  if (rows.length === 0) return [];
  return ['', reportTable(columns, rows)];
}
