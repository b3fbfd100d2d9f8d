import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { backupFileName } from '../app/index.ts';
import { QuorateError } from '../common/base/index.ts';
import type { ClusterDatabase } from '../migrations/index.ts';
import { type Command, type CommandInput, checkAddress, UsageError } from './command.ts';
import { CONNECTION_OPTIONS, connectionOf, tlsOf, withDatabase } from './connection.ts';
import { isPattern, runEach } from './each.ts';
import { copyPages, megabytes } from './page-progress.ts';
import { waitingFor } from './patience.ts';

export const backupCommand: Command = {
  name: 'backup',
  summary: 'save a database as a SQLite file',
  usage: "quorate backup -s HOST:PORT,…|--from HOST:PORT DATABASE|'PATTERN' FILE|DIRECTORY/",
  description:
    'Writes the database, as it is at one moment, into a new file, while reads and writes go on. The file is there whole or not\n' +
    'at all; one that exists is not replaced. In a directory it gets a name with the time, so that a job can run as often as it likes.\n' +
    "A pattern means all databases that it matches: '*', or 'customer-*'. Exit code 1 when one of them failed.\n" +
    'quorate restore begins a new cluster with it, and any SQLite can read it. To have all databases saved regularly and checked, start nodes\n' +
    'with --backup-every and --backup-to.\n' +
    'sqlite3 checks a file with vector indexes only with pragma quick_check; docs/backups.md has the full check.\n' +
    'A process that is killed meanwhile leaves FILE.….partial, which can be removed.',
  options: {
    ...CONNECTION_OPTIONS,
    '--from HOST:PORT':
      'use the data of this node, even without a leader; default: that of the leader',
    '--json': 'print JSON',
  },
  examples: [
    'quorate backup -s 127.0.0.1:9001,127.0.0.1:9002 app backups/',
    'quorate backup -s 127.0.0.1:9001 app before-upgrade.sqlite',
    "quorate backup -s 127.0.0.1:9001 'customer-*' backups/",
    "sqlite3 before-upgrade.sqlite 'pragma integrity_check'",
  ],
  run: runBackup,
};

async function runBackup(input: CommandInput): Promise<number> {
  const from = input.parsed('from', checkAddress);
  const connection =
    from !== undefined && !input.has('servers')
      ? { servers: [from], tls: tlsOf(input) }
      : connectionOf(input);
  const [name, place] = input.words(2, 'name the database and the file to write');
  if (place === '-') throw new UsageError('a backup needs a file, not standard output');
  const isDirectory =
    /[/\\]$/.test(place) || statSync(place, { throwIfNoEntry: false })?.isDirectory() === true;
  const source = from === undefined ? {} : ({ readFrom: from, consistency: 'local' } as const);
  if (isPattern(name)) {
    if (!isDirectory) throw new UsageError(`several databases need a directory: ${place}/`);
    const options = { ...connection, databases: name };
    return await runEach(input, options, 'saved', async (each, signal) => {
      const file = newFile(place, each.name);
      const { index, pages } = await each.backup(file, { signal, ...source });
      return { file, index, pages };
    });
  }
  const file = isDirectory ? newFile(place, name) : place;
  const save = (database: ClusterDatabase): Promise<number> =>
    copyPages(async (signal, progress) => {
      const { index, pages } = await waitingFor(connection.servers, (answered) =>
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
      return `${name}: ${megabytes(pages)} MB in ${file}`;
    });
  try {
    return await withDatabase({ ...connection, database: name }, save);
  } catch (error) {
    if (!(error instanceof QuorateError) || error.code !== 'FILE_EXISTS') throw error;
    const hint = 'or name its directory alone, and the file gets a name with the time';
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
