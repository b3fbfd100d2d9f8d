import { checkNewName } from '../../client/index.ts';
import { printable } from '../../common/base/index.ts';
import type { ClusterDatabase } from '../../migrations/index.ts';
import { type CommandInput, UsageError } from '../../settings/index.ts';
import type { Command } from '../command.ts';
import { CONNECTION_OPTIONS, connectionOf, withDatabase } from '../connection-options.ts';
import { withDevelopmentNode } from '../development-node.ts';
import { pagesText } from '../terminal/page-progress.ts';
import {
  confirmReplacement,
  existingAmong,
  REPLACEMENT_OPTIONS,
  type UndoCommand,
} from './replacement.ts';
import { type RestoreProgress, withRestoreProgress } from './restore-progress.ts';

export const copyCommand: Command = {
  name: 'copy',
  summary: 'copy a database to a new name in the same cluster',
  usage: 'quorate copy [-s HOST:PORT,…] FROM TO',
  description:
    'Copies the database FROM page by page, as it is at one moment, including its user_version and its migration ' +
    'history. Reads and writes continue meanwhile. The new database TO appears either complete or not at all. ' +
    'If the application holds a lock in FROM, that lock is not held in TO.',
  options: {
    ...CONNECTION_OPTIONS,
    '--replace': 'replace TO if it exists',
    ...REPLACEMENT_OPTIONS,
    '--json': 'print JSON',
  },
  examples: [
    'quorate copy -s 127.0.0.1:9001 template customer-18',
    'quorate copy -s 127.0.0.1:9001 --replace app app-staging',
  ],
  run: async (input) => runCopy(await withDevelopmentNode(input)),
};

async function runCopy(input: CommandInput): Promise<number> {
  const connection = connectionOf(input);
  const [from, to] = input.exactArguments(
    2,
    'specify the database to copy, and a name for the new database',
  );
  if (from === to)
    throw new UsageError('the new database must have a different name from the original');
  checkNewName(to);
  return await withDatabase({ ...connection, database: from }, (database) =>
    withRestoreProgress(
      (signal, progress) => copy(input, database, to, signal, progress),
      () => 'nothing was changed',
    ),
  );
}

async function copy(
  input: CommandInput,
  database: ClusterDatabase,
  to: string,
  signal: AbortSignal,
  progress: RestoreProgress,
): Promise<number> {
  const { name: from, cluster } = database;
  const replace = input.has('replace');
  let undoCommand: UndoCommand | undefined;
  if (replace && (await existingAmong(cluster, [to], signal)).length > 0) {
    const what = `the database ${to} with a copy of ${from}`;
    undoCommand = await confirmReplacement({ input, cluster, progress, signal }, what, to);
    if (undoCommand === undefined) return 1;
  }
  const copied = await database.copyTo(to, {
    replace,
    repeatMigrations: input.has('repeat-migrations'),
    signal,
    progress: progress.pagesOf(to),
  });
  const undo = undoCommand?.(copied, []);
  if (input.has('json')) progress.print(JSON.stringify({ ...copied, undo }));
  else {
    progress.print(printable(`copied ${from} to ${to}: ${pagesText(copied.pages)}`));
    if (undo !== undefined) progress.warn(`to undo: ${undo}`);
  }
  return 0;
}
