import { type DumpResult, dumpDatabase, missingText } from '../../app/index.ts';
import { printableLines, shellCommand } from '../../common/base/index.ts';
import { type CommandInput, KEY_FILE_OPTION, keyFileOf, UsageError } from '../../settings/index.ts';
import type { Command } from '../command.ts';
import { copyPages, pagesText } from '../terminal/page-progress.ts';

export const dumpCommand: Command = {
  name: 'dump',
  summary: 'save a database from a data directory as a SQLite file, without a running node',
  usage: 'quorate dump DIR DATABASE FILE [--committed-only] [--until-damage]',
  description:
    'Reads the data directory of a Quorate or C dqlite node without changing or locking it, so the node may be ' +
    'running. FILE appears either complete or not at all, and is verified with integrity_check. An existing file ' +
    'is never replaced.\n\n' +
    "The dump includes everything in this node's log. A single data directory cannot prove that its newest log " +
    'entries were committed. After the loss of a majority you usually want those entries, because they can include ' +
    'acknowledged writes. The command reports such entries, and --committed-only leaves them out.',
  options: {
    ...KEY_FILE_OPTION,
    '--committed-only': 'leave out log entries that may be uncommitted',
    '--until-damage': 'if the log is damaged, save everything before the damage instead of failing',
    '--json': 'print JSON',
  },
  examples: ['quorate dump data/1 app saved.sqlite'],
  run: runDump,
};

async function runDump(input: CommandInput): Promise<number> {
  const advice = 'specify the data directory, the database and the file to write';
  const [dir, database, file] = input.exactArguments(3, advice);
  if (file === '-')
    throw new UsageError('a dump must be written to a file, not to standard output');
  let isIntact = true;
  const code = await copyPages(async (signal, progress) => {
    const result = await dumpDatabase({
      dir,
      encryptionKey: keyFileOf(input),
      database,
      file,
      committedOnly: input.has('committed-only'),
      untilDamage: input.has('until-damage'),
      signal,
      progress,
    });
    isIntact = result.problem === undefined;
    if (input.has('json')) return JSON.stringify({ database, file, ...result });
    const saved = `${database}: ${pagesText(result.pages)} in ${file}`;
    return printableLines([saved, ...remarks(result, file)].join('\n'));
  });
  return code === 0 && !isIntact ? 1 : code;
}

function remarks(
  { index, committed, lastIndex, damage, bypassed, missing, doubt, lost, problem }: DumpResult,
  file: string,
): string[] {
  const lines: string[] = [];
  if (damage !== undefined)
    lines.push(
      `the log is damaged, so the dump lacks everything after log entry ${index}: ${damage}`,
    );
  if (bypassed !== undefined)
    lines.push(`a file is damaged, but the dump did not need the damaged part: ${bypassed}`);
  if (missing !== undefined) lines.push(`lost: ${missingText(missing)}`);
  if (doubt !== undefined) lines.push(doubt);
  if (lost !== undefined) {
    lines.push(
      `the dump may lack recent writes, because part of the log may have been lost (${lost})`,
    );
  }
  if (index < lastIndex) {
    lines.push(
      `the dump leaves out log entries ${index + 1} to ${lastIndex}, which may not have been committed`,
    );
  } else if (committed < index) {
    lines.push(
      `the dump includes log entries ${committed + 1} to ${index}, although this data directory cannot prove that they were committed (--committed-only leaves them out)`,
    );
  }
  if (problem === undefined) lines.push('integrity_check: ok');
  else {
    lines.push(
      `integrity_check: ${problem}`,
      `${file} has the same damage as the database in the data directory. To salvage the readable data, run: ${shellCommand`sqlite3 ${file} .recover`}`,
    );
  }
  return lines;
}
