import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { backupFileName } from '../../backups/index.ts';
import { QuorateError } from '../../common/base/index.ts';
import type { ClusterDatabase } from '../../migrations/index.ts';
import { type CommandInput, checkAddress, tlsOf, UsageError } from '../../settings/index.ts';
import type { Command } from '../command.ts';
import { CONNECTION_OPTIONS, connectionOf, withDatabase } from '../connection-options.ts';
import { withDevelopmentNode } from '../development-node.ts';
import { isPattern, runEach } from '../each-database.ts';
import { copyPages, pagesText } from '../terminal/page-progress.ts';
import { withWaitingNotice } from '../terminal/waiting-notice.ts';

export const backupCommand: Command = {
  name: 'backup',
  summary: 'save a database as a SQLite file',
  usage: "quorate backup [-s HOST:PORT,…|--from HOST:PORT] DATABASE|'PATTERN' FILE|DIRECTORY/",
  description:
    'Writes a consistent snapshot of the database to a new SQLite file, while reads and writes continue. The file ' +
    'appears either complete or not at all, and an existing file is never replaced. If you name a directory, the ' +
    "file's name includes the time, so a scheduled job can repeat the same command.\n\n" +
    "A pattern, such as '*' or 'customer-*', backs up every database that matches. The exit code is 1 if any of " +
    'these backups fails.\n\n' +
    'You can restore the file with quorate restore, or open it with any SQLite. If it has vector indexes, sqlite3 ' +
    'can check it only with pragma quick_check; docs/operate/sqlite-files.md describes a full check. If the command is killed, ' +
    'it leaves a file named FILE.….partial, which you can delete.\n\n' +
    'For scheduled, verified backups of all databases, start the nodes with --backup-every and --backup-to.',
  options: {
    ...CONNECTION_OPTIONS,
    '--from HOST:PORT':
      "back up this node's local data, which works without a leader unless you give a pattern; default: the leader's data",
    '--json': 'print JSON',
  },
  examples: [
    'quorate backup -s 127.0.0.1:9001,127.0.0.1:9002 app backups/',
    'quorate backup -s 127.0.0.1:9001 app before-upgrade.sqlite',
    "quorate backup -s 127.0.0.1:9001 'customer-*' backups/",
    "sqlite3 before-upgrade.sqlite 'pragma integrity_check'",
  ],
  run: async (input) => runBackup(input.has('from') ? input : await withDevelopmentNode(input)),
};

async function runBackup(input: CommandInput): Promise<number> {
  const from = input.parsed('from', checkAddress);
  const connection =
    from !== undefined && !input.has('servers')
      ? { servers: [from], tls: tlsOf(input) }
      : connectionOf(input);
  const [name, destination] = input.exactArguments(2, 'specify the database and the file to write');
  if (destination === '-')
    throw new UsageError('a backup must be written to a file, not to standard output');
  const isDirectory =
    /[/\\]$/.test(destination) ||
    statSync(destination, { throwIfNoEntry: false })?.isDirectory() === true;
  const source = from === undefined ? {} : ({ readFrom: from, consistency: 'local' } as const);
  if (isPattern(name)) {
    if (!isDirectory)
      throw new UsageError(
        `to back up several databases, specify a directory, such as ${destination}/`,
      );
    const options = { ...connection, ...source, databases: name };
    return await runEach(input, options, 'saved', async (each, signal) => {
      const file = newFile(destination, each.name);
      const { index, pages } = await each.backup(file, { signal, ...source });
      return { file, index, pages };
    });
  }
  const file = isDirectory ? newFile(destination, name) : destination;
  const save = (database: ClusterDatabase): Promise<number> =>
    copyPages(async (signal, progress) => {
      const { index, pages } = await withWaitingNotice(connection.servers, (answered) =>
        database.backup(file, {
          signal,
          progress: (done, total) => {
            answered();
            progress(done, total);
          },
          ...source,
        }),
      );
      if (input.has('json')) return JSON.stringify({ database: name, file, index, pages });
      return `${name}: ${pagesText(pages)} in ${file}`;
    });
  try {
    return await withDatabase({ ...connection, database: name }, save);
  } catch (error) {
    if (!(error instanceof QuorateError) || error.code !== 'FILE_EXISTS') throw error;
    const hint = 'or specify only the directory, so that the file gets a timestamped name';
    throw new QuorateError(error.code, `${error.message}, ${hint}`, { cause: error });
  }
}

/** Returns an unused backup path with the time in its name. A second backup in the same second gets a number. */
function newFile(directory: string, database: string): string {
  const first = join(directory, backupFileName(database, Date.now()));
  let file = first;
  for (let i = 2; existsSync(file); i++) file = first.replace(/\.sqlite$/, `-${i}.sqlite`);
  return file;
}
