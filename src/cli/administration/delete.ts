import { printable } from '../../common/base/index.ts';
import {
  type CommandInput,
  type Options,
  S3_OPTIONS,
  s3Of,
  UsageError,
} from '../../settings/index.ts';
import type { Command } from '../command.ts';
import {
  CONNECTION_OPTIONS,
  type Connection,
  connectionOf,
  withDatabase,
} from '../connection-options.ts';
import { answerTo } from '../terminal/confirm.ts';
import { stoppable } from '../terminal/interrupt.ts';
import { withTlsOptions } from '../terminal/suggested-commands.ts';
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
const UNFINISHED = 'the purge is NOT complete. Run the same command again to resume it';

export const deleteCommand: Command = {
  name: 'delete',
  summary: 'delete a database with all its data',
  usage: 'quorate delete -s HOST:PORT,… DATABASE [--purge] [--yes]',
  description:
    'Asks for confirmation, and then deletes the database on all members. A client that keeps using the name sees ' +
    'an empty database.\n\n' +
    "The deleted data stays in the members' logs, snapshots and page files until they are overwritten, and in " +
    "earlier backups. With --purge, the command also revokes the database's tokens, waits until no member's data " +
    'directory contains the data, and lists the backups that still do. You can repeat a purge, or purge a ' +
    'database that was deleted earlier.',
  options: {
    ...CONNECTION_OPTIONS,
    '--yes': 'do not ask for confirmation',
    '--purge': "also remove the data from every member's files, and revoke the database's tokens",
    ...PURGE_OPTIONS,
  },
  examples: [
    'quorate delete -s 127.0.0.1:9001 customer-17',
    'quorate delete -s 127.0.0.1:9001 customer-17 --purge',
  ],
  run: runDelete,
};

async function runDelete(input: CommandInput): Promise<number> {
  const connection = connectionOf(input);
  const [name] = input.exactArguments(1, 'specify the database to delete');
  if (!input.has('purge')) input.refuse(PURGE_OPTIONS, 'with --purge');
  const timeoutMs = input.quantity('timeout');
  if (!input.has('yes') && !(await isConfirmed(name))) {
    console.error('nothing was deleted');
    return 1;
  }
  if (input.has('purge')) return await purge(input, connection, name, timeoutMs);
  await withDatabase({ ...connection, database: name }, (database) =>
    withWaitingNotice(connection.servers, () => database.deleteDatabase()),
  );
  console.log(`deleted ${printable(name)}`);
  console.error(
    "quorate: the deleted data stays in the members' logs and snapshots for a while, and the database's tokens stay valid. To remove both, repeat the command with --purge",
  );
  return 0;
}

function purge(
  input: CommandInput,
  connection: Connection,
  name: string,
  timeoutMs: number | undefined,
): Promise<number> {
  let reasons: readonly string[] = [];
  const onWaiting = (newest: readonly string[]): void => {
    reasons = newest;
  };
  const run = async (interrupt: AbortSignal): Promise<number> => {
    const late = timeoutMs === undefined ? undefined : AbortSignal.timeout(timeoutMs);
    const signal = late === undefined ? interrupt : AbortSignal.any([interrupt, late]);
    const settings = { backups: input.text('backups'), s3: s3Of(input), signal, onWaiting, input };
    try {
      await withDatabase({ ...connection, database: name }, (database) =>
        runPurge(database, settings),
      );
      return 0;
    } catch (error) {
      if (late?.aborted !== true) throw error;
      for (const reason of reasons)
        console.error(printable(`quorate: ${withTlsOptions(reason, input)}`));
      console.error(`quorate: --timeout has expired, and ${UNFINISHED}`);
      return 1;
    }
  };
  return stoppable(run, () => UNFINISHED);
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
