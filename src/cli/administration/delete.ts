import { printable } from '../../common/base/index.ts';
import { type CommandInput, type Options, S3_OPTIONS, UsageError } from '../../settings/index.ts';
import type { Command } from '../command.ts';
import { CONNECTION_OPTIONS, connectionOf, withDatabase } from '../connection-options.ts';
import { withDevelopmentNode } from '../development-node.ts';
import { answerTo } from '../terminal/confirm.ts';
import { withWaitingNotice } from '../terminal/waiting-notice.ts';
import { runPurge } from './purge.ts';

const PURGE_OPTIONS: Options = {
  '--timeout DURATION': {
    kind: 'duration',
    help: 'with --purge: give up after this time; default: wait for all members',
    bareUnit: 'seconds',
    min: 1,
    max: 7 * 86_400_000,
  },
  '--backups DIR|s3://BUCKET/PREFIX':
    "with --purge: where to look for backups; default: the members' backup destination",
  ...S3_OPTIONS,
};

export const deleteCommand: Command = {
  name: 'delete',
  summary: 'delete a database with all its data',
  usage: 'quorate delete [-s HOST:PORT,…] DATABASE [--purge | --keep-tokens] [--yes]',
  description:
    'Asks for confirmation, and then deletes the database on all members. A client that keeps using the name sees ' +
    'an empty database. If the database has access tokens of its own, the command refuses, unless you revoke them with ' +
    '--purge or keep them with --keep-tokens.\n\n' +
    "The deleted data stays in the members' logs, snapshots and page files until they are overwritten, and in " +
    "earlier backups. With --purge, the command also revokes the database's tokens, waits until no member's data " +
    'directory contains the data, and lists the backups that still do. Replicas (start --replica) may keep ' +
    'the data in encrypted files until they restart. You can repeat a purge, or purge a ' +
    'database that was deleted earlier.',
  options: {
    ...CONNECTION_OPTIONS,
    '--yes': 'do not ask for confirmation',
    '--keep-tokens':
      "keep the database's tokens valid, because you will create or restore it again",
    '--purge': "also remove the data from every member's files, and revoke the database's tokens",
    ...PURGE_OPTIONS,
  },
  examples: [
    'quorate delete -s 127.0.0.1:9001 customer-17',
    'quorate delete -s 127.0.0.1:9001 customer-17 --purge',
  ],
  run: async (input) => runDelete(await withDevelopmentNode(input)),
};

async function runDelete(input: CommandInput): Promise<number> {
  const connection = connectionOf(input);
  const [name] = input.exactArguments(1, 'specify the database to delete');
  if (!input.has('purge')) input.refuse(PURGE_OPTIONS, 'with --purge');
  const keepTokens = input.has('keep-tokens');
  if (keepTokens && input.has('purge'))
    throw new UsageError('--purge revokes the tokens, so it cannot be used with --keep-tokens');
  const timeoutMs = input.quantity('timeout');
  if (!input.has('yes') && !(await isConfirmed(name))) {
    console.error('nothing was deleted');
    return 1;
  }
  if (input.has('purge')) return await runPurge(input, connection, name, timeoutMs);
  await withDatabase({ ...connection, database: name }, (database) =>
    withWaitingNotice(connection.servers, () => database.deleteDatabase({ keepTokens })),
  );
  console.log(`deleted ${printable(name)}`);
  console.error(
    "quorate: the deleted data stays in the members' logs and snapshots for a while. To remove it, repeat the command with --purge",
  );
  return 0;
}

async function isConfirmed(name: string): Promise<boolean> {
  if (!process.stdin.isTTY) {
    throw new UsageError(
      'cannot ask for confirmation, because standard input is not a terminal; add --yes to delete the database',
    );
  }
  const question = `Delete ${printable(name)} with all its data, on all members? Type its name to confirm: `;
  return (await answerTo(question)) === name;
}
