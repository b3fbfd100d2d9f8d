import process from 'node:process';
import { connect } from '../../app/index.ts';
import { QuorateError, shellCommand } from '../../common/base/index.ts';
import { classify, type StatementKind } from '../../common/sql/index.ts';
import { type CommandInput, DEFAULT_ADDRESS, UsageError } from '../../settings/index.ts';
import { type Command, groupedOptions } from '../command.ts';
import { connectionOrLocal, TOKEN_CONNECTION_OPTIONS } from '../connection-options.ts';
import { hintAtMissingDatabase, whyNoLeader } from '../database-hints.ts';
import { encodingOf } from '../loading/encoding.ts';
import { TABLE_MODES } from '../tables/table-options.ts';
import { INTERRUPTED_CODE, interruptible } from '../terminal/interrupt.ts';
import { writeData } from '../terminal/output.ts';
import { withTlsOptions } from '../terminal/suggested-commands.ts';
import { BackupConnection } from './backup-connection.ts';
import { BACKUP_OPTIONS } from './backup-options.ts';
import { runCommand } from './commands/commands.ts';
import { groupArguments } from './input/words.ts';
import { BYTE_ORDER_MARK, Output, shellMode } from './output/output.ts';
import { Script, TYPED } from './script.ts';
import { causeOf, describeError, withPosition } from './script-errors.ts';
import { ShellSession } from './shell-session.ts';
import { interact } from './terminal.ts';

const NO_COMMIT =
  'the input ended inside a transaction, which was rolled back; to keep its changes, end the transaction with COMMIT';
const ROLLED_BACK =
  'the input ended inside a transaction, which was rolled back, so none of its changes were saved';
const USUAL_STATEMENTS: ReadonlySet<StatementKind> = new Set([
  'select',
  'insert',
  'update',
  'delete',
  'create',
  'alter',
  'drop',
  'pragma',
  'explain',
  'begin',
]);

/** Detects SQL given in place of the database name, which would open an empty database and do nothing. */
function looksLikeSql(name: string): boolean {
  return /\S\s/.test(name) && USUAL_STATEMENTS.has(classify(name).kind);
}

export const sqlShellCommand: Command = {
  name: 'shell',
  summary: 'run SQL on a cluster or a backup, interactively or from a script',
  usage:
    'quorate shell [-s HOST:PORT,… DATABASE [SQL]]\nquorate shell --backup SOURCE [--at TIME] DATABASE [SQL]',
  description:
    "Connects to the cluster's leader, and reconnects when the leader changes. If you pass SQL as an argument, " +
    'the shell runs it, prints the rows and exits. Otherwise it reads statements from the terminal or from ' +
    'standard input. Type .help in the shell to list its commands.\n\n' +
    `Without -s, the shell connects to the node that runs on ./quorate-data, or else to ${DEFAULT_ADDRESS}. DATABASE ` +
    "then defaults to app, or on a terminal to that node's only database.\n\n" +
    'With --backup, the shell needs no cluster. It builds the database as quorate restore would, in /var/tmp or ' +
    'TMPDIR, and opens it read-only. Nothing is left behind afterwards.',
  ...groupedOptions([
    {
      heading: 'options',
      options: {
        ...TOKEN_CONNECTION_OPTIONS,
        '-m, --mode MODE': `output format: table (default), ${TABLE_MODES.slice(1).join(', ')}`,
        '--spreadsheet':
          'print CSV for a spreadsheet: add a byte-order mark, and escape values that look like formulas',
        '--timeout DURATION': {
          kind: 'duration',
          help: 'time limit for each statement; default: 30s, and none with --backup',
          bareUnit: 'milliseconds',
          min: 1,
          max: 2 ** 31 - 1,
        },
        '--encoding NAME':
          'encoding of files and standard input, if they are not UTF-8, such as windows-1252',
      },
    },
    { heading: 'on a backup', options: BACKUP_OPTIONS },
  ]),
  examples: [
    'quorate shell -s 127.0.0.1:9001 app',
    "quorate shell -s 127.0.0.1:9001,127.0.0.1:9002 app 'select count(*) from users'",
    'sqlite3 old.db .dump | quorate shell -s 127.0.0.1:9001 app',
    "quorate shell -s 127.0.0.1:9001 app '.import users.csv users'",
    "quorate shell --backup backups --at 2026-12-20T14:00:05Z app 'select count(*) from users'",
  ],
  run: runShell,
};

async function runShell(input: CommandInput): Promise<number> {
  if (input.has('backup')) return await runOnBackup(input);
  input.refuse(BACKUP_OPTIONS, 'with --backup');
  // The code for a local node and for backups is loaded on demand, since it would slow down each start of the shell.
  const development = input.has('servers') ? undefined : await import('../development-node.ts');
  const local = await development?.developmentAddress(input);
  const connection = connectionOrLocal(input, local);
  // A script's statements must go to the same database each time.
  const mayChoose = local !== undefined && input.positionals.length === 0 && process.stdin.isTTY;
  const only = mayChoose ? await development?.onlyDatabase(connection) : undefined;
  const [name = only ?? 'app', ...rest] = input.positionals;
  // With --servers the database has no default, so that a dump is not loaded into the wrong one.
  const isUnnamed = input.has('servers') && input.positionals.length === 0;
  if (isUnnamed) throw new UsageError('specify the database to connect to');
  checkName(name, rest);
  const timeout = input.quantity('timeout') ?? 30_000;
  const startSession = sessionStarter(input);
  const database = connect({ ...connection, database: name, timeoutMs: timeout });
  const session = startSession(database);
  try {
    if (rest.length === 0 && process.stdin.isTTY) {
      await interact(session, process.stdin, process.stdout, input);
      return session.exitCode ?? 0;
    }
    // Warn if no leader answers. Stay silent in scripts that pass --servers: they may parse stderr along with stdout.
    if (process.stderr.isTTY || !input.has('servers')) {
      void whyNoLeader(database).then(
        (why) => why && console.error(`quorate: still trying to reach a leader: ${why}`),
      );
    }
    return await interruptible((signal) => runScript(session, input, rest, signal));
  } finally {
    await session.close();
    await database.close();
  }
}

async function runOnBackup(input: CommandInput): Promise<number> {
  input.refuse(TOKEN_CONNECTION_OPTIONS, 'to connect to a cluster, not with --backup');
  const [name, ...rest] = input.positionals;
  if (name === undefined)
    throw new UsageError(
      'specify the database to open; quorate restore --list shows those of each backup',
    );
  checkName(name, rest);
  const startSession = sessionStarter(input);
  const { withBackupConnection } = await import('./open-backup.ts');
  return await withBackupConnection(input, name, async (connection, signal) => {
    const session = startSession(connection);
    try {
      if (rest.length > 0 || !process.stdin.isTTY) {
        console.error(`quorate: reading ${connection.state}`);
        return await runScript(session, input, rest, signal);
      }
      await interact(session, process.stdin, process.stdout, input, signal);
      return signal.aborted ? INTERRUPTED_CODE : (session.exitCode ?? 0);
    } finally {
      await session.close();
    }
  });
}

function checkName(name: string, statements: readonly string[]): void {
  if (statements.length > 0 || !looksLikeSql(name)) return;
  throw new UsageError(
    `specify the database before the SQL, for example: ${shellCommand`quorate shell app ${name}`}`,
  );
}

/** Checks the options for input and output at once, and returns the function that starts a session with them. */
function sessionStarter(input: CommandInput): (source: ShellSession['source']) => ShellSession {
  const mode = shellMode(input.text('mode') ?? 'table');
  const encoding = input.parsed('encoding', encodingOf);
  const isForSpreadsheet = input.has('spreadsheet');
  return (source) => {
    if (isForSpreadsheet) writeData(BYTE_ORDER_MARK);
    return new ShellSession(source, new Output({ mode, isForSpreadsheet }, writeData), encoding);
  };
}

/** Runs the arguments, or without any the standard input. Resolves to the exit code. */
async function runScript(
  session: ShellSession,
  input: CommandInput,
  args: readonly string[],
  signal: AbortSignal,
): Promise<number> {
  session.signal = signal;
  // Close standard input on Ctrl-C, or a shell that is waiting for input would not notice the signal.
  signal.addEventListener('abort', () => process.stdin.destroy());
  try {
    session.checkSignal();
    if (args.length > 0) await runArguments(session, args);
    else if (!(await runInput(session, input))) return 1;
  } catch (error) {
    if (!signal.aborted) throw error;
    reportInterruption(session, error);
    return INTERRUPTED_CODE;
  }
  return session.exitCode ?? 0;
}

async function hintAtDatabase({ source }: ShellSession, error: unknown): Promise<void> {
  if (!(source instanceof BackupConnection)) await hintAtMissingDatabase(causeOf(error), source);
}

/** Runs the SQL and dot commands given as command-line arguments. Throws at the first failure. */
async function runArguments(session: ShellSession, args: readonly string[]): Promise<void> {
  const script = new Script(TYPED, session, runCommand);
  try {
    for (const text of groupArguments(args)) {
      await script.add(text.split('\n'), 1);
      await script.end();
    }
  } catch (error) {
    await hintAtDatabase(session, error);
    throw withPosition(error);
  }
  if (session.inTransaction) throw new QuorateError('TX_ABORTED', NO_COMMIT);
}

/** Runs the statements on standard input. Prints the first error and returns false. Throws after Ctrl-C. */
async function runInput(session: ShellSession, input: CommandInput): Promise<boolean> {
  let failure: unknown;
  try {
    await new Script(undefined, session, runCommand).read(process.stdin);
  } catch (error) {
    if (session.signal?.aborted === true) throw error;
    failure = error;
    console.error(`Error: ${withTlsOptions(describeError(error), input)}`);
    await hintAtDatabase(session, error);
  }
  if (session.inTransaction) {
    console.error(`Error: TX_ABORTED: ${failure === undefined ? NO_COMMIT : ROLLED_BACK}`);
    return false;
  }
  return failure === undefined;
}

function reportInterruption(session: ShellSession, error: unknown): void {
  console.error(`Error: ${describeError(error)}`);
  if (session.source instanceof BackupConnection) return;
  console.error(
    session.inTransaction
      ? 'The open transaction was rolled back, so none of its changes were saved. Earlier commits remain in effect.'
      : 'No transaction was open, so the statements that completed before the interruption remain in effect.',
  );
}
