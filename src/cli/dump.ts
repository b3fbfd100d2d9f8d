import { type DumpResult, dumpDatabase } from '../app/index.ts';
import { printableLines } from '../common/base/index.ts';
import { type Command, type CommandInput, UsageError } from './command.ts';
import { KEY_FILE_OPTION, keyFileOf } from './connection.ts';
import { copyPages, megabytes } from './page-progress.ts';

export const dumpCommand: Command = {
  name: 'dump',
  summary: 'save a database from a data directory as a SQLite file, without a node',
  usage: 'quorate dump DIR DATABASE FILE [--committed-only] [--until-damage]',
  description:
    'Reads the data directory of a node of Quorate or of C dqlite, also while a node runs there; it is neither changed nor locked. FILE is there\n' +
    'whole or not at all, is checked with integrity_check, and one that exists is not replaced.\n' +
    'It has all that the log of this node holds. A directory alone cannot prove of its newest entries that a majority had them, and after a lost\n' +
    'majority they are what one wants to save: writes that were acknowledged are among them. How many there are is said; --committed-only leaves them out.',
  options: {
    ...KEY_FILE_OPTION,
    '--committed-only': 'leave out entries that this directory cannot prove to be committed',
    '--until-damage':
      'take everything before the damage of a log; without this, a damaged log is refused',
    '--json': 'print JSON',
  },
  examples: ['quorate dump data/1 app saved.sqlite'],
  run: runDump,
};

async function runDump(input: CommandInput): Promise<number> {
  const advice = 'name the data directory, the database and the file to write';
  const [dir, database, file] = input.words(3, advice);
  if (file === '-') throw new UsageError('a dump needs a file, not standard output');
  let isSound = true;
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
    isSound = result.problem === undefined;
    if (input.has('json')) return JSON.stringify({ database, file, ...result });
    const saved = `${database}: ${megabytes(result.pages)} MB in ${file}`;
    return printableLines([saved, ...remarks(result, file)].join('\n'));
  });
  return code === 0 && !isSound ? 1 : code;
}

function remarks(
  { index, committed, lastIndex, damage, lost, problem }: DumpResult,
  file: string,
): string[] {
  const lines: string[] = [];
  if (damage !== undefined)
    lines.push(`the log is damaged, and what stood behind entry ${index} is missing: ${damage}`);
  if (lost !== undefined) {
    lines.push(`newer writes may be missing: a part of the log may be lost (${lost})`);
  }
  if (index < lastIndex) {
    lines.push(`left out: entries ${index + 1} to ${lastIndex}, which may not have been committed`);
  } else if (committed < index) {
    lines.push(
      `entries ${committed + 1} to ${index} are in it; that a majority had them cannot be proved here (--committed-only leaves them out)`,
    );
  }
  if (problem === undefined) lines.push('integrity_check: ok');
  else {
    lines.push(
      `integrity_check: ${problem}`,
      `${file} is as the directory has it; sqlite3 ${file} .recover saves what can be read`,
    );
  }
  return lines;
}
