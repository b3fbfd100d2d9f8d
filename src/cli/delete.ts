import { createInterface } from 'node:readline/promises';
import { printable } from '../common/base/index.ts';
import { S3_OPTIONS, s3Of } from './backup-options.ts';
import { type Command, type CommandInput, UsageError } from './command.ts';
import { CONNECTION_OPTIONS, type Connection, connectionOf, withDatabase } from './connection.ts';
import { stoppable } from './interrupt.ts';
import { waitingFor } from './patience.ts';
import { runPurge } from './purge.ts';

const PURGE_OPTIONS = {
  '--timeout SECONDS': 'with --purge: give up after this time; default: wait for all members',
  '--backups DIR|s3://BUCKET/PREFIX':
    'with --purge: where to look for backups; default: where the members write them',
  ...S3_OPTIONS,
};
const TIMEOUT_SECONDS_MAX = 7 * 86_400;
const UNFINISHED = 'the purge is NOT complete. Run the same command again to continue it';

export const deleteCommand: Command = {
  name: 'delete',
  summary: 'delete a database with all its data',
  usage: 'quorate delete -s HOST:PORT,… DATABASE [--purge] [--yes]',
  description:
    'Deletes the database on all members, after a question. A client that goes on using the name finds an empty database.\n' +
    'Its data stays in the logs, snapshots and page files of the members until they are overwritten, and in earlier backups.\n' +
    "--purge also revokes the database's tokens, returns only when no member's directory holds the data, and lists the backups\n" +
    'that still do. It can be repeated, also for a database that was deleted earlier.',
  options: {
    ...CONNECTION_OPTIONS,
    '--yes': 'do not ask',
    '--purge': "also remove the data from every member's files, and revoke its tokens",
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
  const [name] = input.words(1, 'name the database to delete');
  if (!input.has('purge')) input.refuse(PURGE_OPTIONS, '--purge');
  const seconds = input.number('timeout', 1, TIMEOUT_SECONDS_MAX);
  if (!input.has('yes') && !(await isConfirmed(name))) {
    console.error('nothing was deleted');
    return 1;
  }
  if (input.has('purge')) return await purge(input, connection, name, seconds);
  await withDatabase({ ...connection, database: name }, (database) =>
    waitingFor(connection.servers, () => database.deleteDatabase()),
  );
  console.log(`deleted ${printable(name)}`);
  console.error(
    "quorate: its data stays in the members' logs and snapshots for a while, and its tokens stay valid: --purge removes both",
  );
  return 0;
}

function purge(
  input: CommandInput,
  connection: Connection,
  name: string,
  seconds: number | undefined,
): Promise<number> {
  let reasons: readonly string[] = [];
  const onWaiting = (newest: readonly string[]): void => {
    reasons = newest;
  };
  const run = async (interrupt: AbortSignal): Promise<number> => {
    const late = seconds === undefined ? undefined : AbortSignal.timeout(seconds * 1_000);
    const signal = late === undefined ? interrupt : AbortSignal.any([interrupt, late]);
    const settings = { backups: input.text('backups'), s3: s3Of(input), signal, onWaiting };
    try {
      await withDatabase({ ...connection, database: name }, (database) =>
        runPurge(database, settings),
      );
      return 0;
    } catch (error) {
      if (late?.aborted !== true) throw error;
      for (const reason of reasons) console.error(printable(`quorate: ${reason}`));
      console.error(`quorate: after ${seconds} s ${UNFINISHED}`);
      return 1;
    }
  };
  return stoppable(run, () => UNFINISHED);
}

async function isConfirmed(name: string): Promise<boolean> {
  if (!process.stdin.isTTY) {
    throw new UsageError('there is no terminal for a question: add --yes to delete the database');
  }
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  try {
    const question = `Delete ${printable(name)} with all its data, on all members? Type its name: `;
    return (await terminal.question(question)) === name;
  } finally {
    terminal.close();
  }
}
