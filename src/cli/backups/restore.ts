import process from 'node:process';
import { modeOf, restoreCluster } from '../../app/index.ts';
import {
  EmptyFileError,
  isFileSource,
  listBackups,
  moveFile,
  openSource,
  restoreBackup,
  validTokenNotes,
} from '../../backups/index.ts';
import { namesText, printable, shellCommand, sizeText } from '../../common/base/index.ts';
import {
  BACKUP_KEY_OPTION,
  type CommandInput,
  checkAddress,
  KEY_FILE_OPTION,
  keyFileOf,
  parseId,
  S3_OPTIONS,
  s3Of,
  UsageError,
} from '../../settings/index.ts';
import { type Command, groupedOptions } from '../command.ts';
import { CONNECTION_OPTIONS } from '../connection-options.ts';
import { startingDevelopmentNode, withDevelopmentNode } from '../development-node.ts';
import { isPattern } from '../each-database.ts';
import { reportTable } from '../tables/format-table.ts';
import { printResult } from '../terminal/output.ts';
import { pagesText } from '../terminal/page-progress.ts';
import { targetOf } from './backup-choice.ts';
import { type RestoreProgress, withRestoreProgress } from './restore-progress.ts';
import { RUNNING_OPTIONS, type RunningRestore, restoreIntoCluster } from './restore-running.ts';
import { FILE_OPTIONS, restoreIntoFile } from './restore-to-file.ts';

/** With more databases than this, only their count and total size are printed. */
const LISTED_MAX = 50;
const AT_NEEDS_BACKUPS =
  '--at needs a backup directory or s3://BUCKET/PREFIX as the source, not a SQLite file; so does --at-index';
const CLUSTER_NEEDS_BACKUPS = '--cluster selects backups, so it cannot be used with a SQLite file';
const LATER_DATABASES =
  'A database created after a backup is not listed, but can be restored from the archived log of that backup.';

const NOT_FOR_A_FILE =
  'servers as table move dir address id key-file unencrypted list except'.split(' ');

const NEW_CLUSTER_OPTIONS = {
  '--dir D': 'data directory for the first node; it must be empty or missing',
  '--address HOST:PORT': 'address of that node',
  '--id N': 'id of that node; default: random',
  ...KEY_FILE_OPTION,
  '--unencrypted': 'allow restoring the backups of an encrypted cluster without --key-file',
};

const SOURCE_OPTIONS = {
  '--list': 'list the backups instead of restoring one',
  '--at TIME':
    'restore the state at this point in time, such as 2026-12-20T14:00:05Z, by the clock of the leader; default: the latest state',
  '--at-index N':
    'restore the state after this log entry, as the command that undoes a restore does',
  "--only DATABASE|'PATTERN' …":
    "databases to restore, such as app or 'customer-*'; may be repeated; default with --dir: all",
  "--except DATABASE|'PATTERN' …":
    'leave out these databases of the backup, for example one whose file is lost; may be repeated',
  '--cluster NAME':
    "if the source holds the backups of several clusters: the one to restore, which is the last part of a backup's name; default with -s: the running cluster",
  ...BACKUP_KEY_OPTION,
  ...S3_OPTIONS,
  '--allow-unusable':
    'accept databases that fail integrity_check, or whose schema needs a feature that this build of SQLite lacks',
  '--json': 'print JSON',
};

export const restoreCommand: Command = {
  name: 'restore',
  summary:
    'restore a database or table into a running cluster, or create a new cluster or a SQLite file from backups',
  usage:
    'quorate restore [-s HOST:PORT,…] --only DATABASE [--table TABLE] [--as NEW-NAME] [--at TIME] SOURCE\n' +
    'quorate restore --dir D --address HOST:PORT DIR|s3://BUCKET/PREFIX|DATABASE=FILE …\n' +
    'quorate restore --only DATABASE --output FILE [--replace] [--at TIME] SOURCE',
  description:
    'The source is usually a backup destination: the directory or s3://BUCKET/PREFIX that --backup-to names. By ' +
    'default, the newest backup and its archived log are restored. For point-in-time recovery, add --at. --list ' +
    'shows the available backups.\n\n' +
    'If the source is the path of a single backup, that backup is restored without its log; with --at, the ' +
    'cluster that took it is restored as it was at that time. The source can also be any SQLite file in UTF-8. ' +
    'For other files, the error message explains how to convert them.\n\n' +
    'With -s, the cluster keeps running. Each database is replaced in one transaction, so a restore that fails or ' +
    'is killed before its commit changes nothing. Writes made after the restored point in time are lost, unless ' +
    'you restore under a new name with --as. Other databases are not affected. The command first says what it ' +
    'replaces and whether that can be undone, and asks for confirmation on a terminal.\n\n' +
    'With --dir, an empty directory becomes the data directory of the first node of a new cluster. Afterwards, ' +
    'start that node with the same --dir and --address, and let the other nodes join it.\n\n' +
    'With --output, one database of any size is checked and written to a plain SQLite file, which appears either ' +
    'complete or not at all. That needs no cluster. To query a backup without keeping a file, use quorate shell --backup.',
  ...groupedOptions([
    { heading: 'options', options: SOURCE_OPTIONS },
    { heading: 'into a running cluster', options: { ...CONNECTION_OPTIONS, ...RUNNING_OPTIONS } },
    { heading: 'as a new cluster', options: NEW_CLUSTER_OPTIONS },
    { heading: 'to a SQLite file', options: FILE_OPTIONS },
  ]),
  examples: [
    'quorate restore --list backups',
    'quorate restore -s 127.0.0.1:9001 --only app --at 2026-12-20T14:00:05Z backups',
    'quorate restore -s 127.0.0.1:9001 --only app --table customer --at 2026-12-20T14:00:05Z backups',
    'quorate restore -s 127.0.0.1:9001 --only app --as app-before before.sqlite',
    'quorate restore --dir data/1 --address 127.0.0.1:9001 --at 2026-12-20T14:00:05Z s3://bucket/quorate',
    'quorate restore --dir data/1 --address 127.0.0.1:9001 app=backups/app.sqlite',
    'quorate restore --only app --output app.sqlite --at 2026-12-20T14:00:05Z backups',
  ],
  run: runAnyRestore,
};

async function runAnyRestore(input: CommandInput): Promise<number> {
  if (input.has('output')) {
    const other = NOT_FOR_A_FILE.find((name) => input.has(name));
    if (other === undefined) return await restoreIntoFile(input);
    throw new UsageError(
      `--${other} cannot be used with --output, which writes a whole database to a file, without a cluster`,
    );
  }
  const namesTarget = ['servers', 'dir', 'address', 'list'].some((name) => input.has(name));
  // Without one of these, the user may just have forgotten --dir, and must not lose the running databases for it.
  const selects = ['only', 'as', 'table', 'move'].some((name) => input.has(name));
  if (namesTarget || !selects) return await runRestore(input);
  // The application whose file is imported must be stopped, and its node has ended with it.
  if (input.has('move') && modeOf(process.env) === 'development')
    return await startingDevelopmentNode(input, runRestore);
  return await runRestore(await withDevelopmentNode(input));
}

async function runRestore(input: CommandInput): Promise<number> {
  if (input.has('servers') && !input.has('list')) {
    input.refuse(
      NEW_CLUSTER_OPTIONS,
      'to create a new cluster, not with -s, which restores into a running cluster',
    );
    const restore = input.has('move') ? moveIntoCluster : restoreIntoCluster;
    return await restore(input, runningRestoreOf(input));
  }
  input.refuse(RUNNING_OPTIONS, 'to restore into a running cluster; add -s HOST:PORT');
  const [first = '', ...others] = input.positionals;
  const from = isBackupDestination(first) ? first : undefined;
  if (from !== undefined && others.length > 0) {
    throw new UsageError(
      'specify either one backup directory or S3 URL, or SQLite files as DATABASE=FILE',
    );
  }
  if (input.has('list')) return await showBackups(input, from);
  const at = targetOf(input);
  if (at !== undefined && from === undefined) {
    throw new UsageError(AT_NEEDS_BACKUPS);
  }
  const only = input.list('only');
  const except = input.list('except');
  if ((only ?? except) !== undefined && from === undefined) {
    throw new UsageError(
      `--${only === undefined ? 'except' : 'only'} selects databases from a backup, so it cannot be used with DATABASE=FILE`,
    );
  }
  const cluster = input.text('cluster');
  if (cluster !== undefined && from === undefined) throw new UsageError(CLUSTER_NEEDS_BACKUPS);
  const dir = input.required('dir');
  const address = checkAddress(input.required('address'), '--address');
  const id = input.parsed('id', parseId);
  const databases = from === undefined ? namedFiles(input.positionals) : {};
  const allowUnusable = input.has('allow-unusable');
  const create = async (signal: AbortSignal, shown: RestoreProgress): Promise<string> => {
    const encryptionKey = keyFileOf(input);
    const backupKey = keyFileOf(input, 'backup-key-file');
    const progress = shown.pagesOf(`writing ${dir}`);
    const options = { dir, address, id, encryptionKey, allowUnusable, signal, progress };
    shown.phase = from === undefined ? 'checking the files' : `reading ${from}`;
    if (from === undefined) {
      const restored = await restoreCluster({ ...options, databases });
      return input.has('json') ? JSON.stringify(restored) : describeNewCluster(options, restored);
    }
    const s3 = s3Of(input);
    const restored = await restoreBackup({
      ...options,
      backupKey,
      unencrypted: input.has('unencrypted'),
      from,
      at,
      cluster,
      only,
      except,
      s3,
      buildProgress: shown.follow,
    });
    for (const each of restored.notes) shown.warn(each);
    if (input.has('json')) return JSON.stringify(restored);
    const moment = isoOf(restored.loggedTo);
    const log = moment === undefined ? '' : `: restored to the state at ${moment}`;
    return `backup ${restored.backup}${log}\n${describeNewCluster(options, restored)}`;
  };
  return await withRestoreProgress(
    async (signal, shown) => {
      shown.print(await create(signal, shown));
      return 0;
    },
    () => 'no partial files were left behind',
  );
}

async function moveIntoCluster(input: CommandInput, wanted: RunningRestore): Promise<number> {
  if (!isFileSource(wanted.from) || input.has('table') || input.has('as'))
    throw new UsageError('--move needs a SQLite file, and cannot be used with --table or --as');
  let code = 1;
  const moved = await moveFile(wanted.from, wanted.only[0], async () => {
    code = await restoreIntoCluster(input, wanted).catch((error: unknown) => {
      if (!(error instanceof EmptyFileError)) throw error;
      // Other hosts may have an empty file in place of the placeholder, which must not erase the database.
      console.error(printable(`quorate: ${wanted.from} has no data, so the database is unchanged`));
      return 0;
    });
    return code === 0;
  });
  if (moved === undefined) return code;
  console.error(printable(`quorate: the original file is now ${moved.path}`));
  if (moved.warning !== undefined) console.error(printable(`quorate: ${moved.warning}`));
  return code;
}

/** Reads the source and the databases of a restore into a running cluster. `DATABASE=FILE` is accepted here too. */
function runningRestoreOf(input: CommandInput): RunningRestore {
  const [word] = input.exactArguments(
    1,
    'specify exactly one source: a backup directory, s3://BUCKET/PREFIX, or a SQLite file',
  );
  const isNamed = !input.has('only') && !isFileSource(word) && !isBackupDestination(word);
  const [[name, file] = []] = isNamed ? Object.entries(namedFiles([word])) : [];
  const from = file ?? word;
  const only = name === undefined ? input.list('only') : [name];
  if (only === undefined) {
    throw new UsageError(
      "specify the database to restore with --only DATABASE, or restore all with --only '*'",
    );
  }
  if (isNamed && !isFileSource(from)) throw new UsageError(`the file ${from} does not exist`);
  const at = targetOf(input);
  if (!isFileSource(from)) return { from, only, at };
  if (at !== undefined) throw new UsageError(AT_NEEDS_BACKUPS);
  if (input.has('cluster')) throw new UsageError(CLUSTER_NEEDS_BACKUPS);
  if (input.has('except')) throw new UsageError('--except cannot be used with a SQLite file');
  if (only.length > 1 || isPattern(only[0])) {
    throw new UsageError(
      `${from} contains a single database, so --only must give exactly one name, not a pattern`,
    );
  }
  return { from, only, at };
}

function describeNewCluster(
  { dir, address }: { readonly dir: string; readonly address: string },
  { databases, tokens = [] }: Awaited<ReturnType<typeof restoreCluster>>,
): string {
  const pages = databases.reduce((sum, each) => sum + each.pages, 0);
  return [
    ...(databases.length > LISTED_MAX
      ? [`${databases.length} databases: ${pagesText(pages)}`]
      : databases.map((each) => `${printable(each.name)}: ${pagesText(each.pages)}`)),
    ...validTokenNotes(tokens).map(printable),
    `now start the node with its usual options, including these: ${shellCommand`quorate start --dir ${dir} --address ${address}`}`,
  ].join('\n');
}

/** Whether an argument is a backup directory or S3 URL rather than `DATABASE=FILE`. Database names have no slash. */
function isBackupDestination(positional: string): boolean {
  const [name = '', ...rest] = positional.split('=');
  if (positional === '' || (rest.length > 0 && !/[/\\]/.test(name))) return false;
  if (!isFileSource(positional)) return true;
  throw new UsageError(
    `${positional} is a file; specify which database to restore it as, for example app=${positional}`,
  );
}

async function showBackups(input: CommandInput, from: string | undefined): Promise<number> {
  if (from === undefined)
    throw new UsageError('--list needs a backup directory or s3://BUCKET/PREFIX');
  const backups = await listBackups(await openSource(from, s3Of(input)));
  const plain = backups.map((backup) => ({
    ...backup,
    time: isoOf(backup.time),
    loggedTo: isoOf(backup.loggedTo),
  }));
  const rows = plain.map(({ name, time, loggedTo, problem, databases }) => {
    const bytes = databases?.reduce((sum, database) => sum + database.bytes, 0);
    const size = bytes === undefined ? '' : sizeText(bytes);
    const names = databases && namesText(databases.map((database) => database.name));
    const times = [time, loggedTo].map((each = '') => each.replace(/\.\d+Z$/, 'Z'));
    return [...times, size, problem ?? names ?? '', name];
  });
  const headers = ['time', 'log until', 'size', 'databases', 'backup'];
  const table = reportTable(headers, rows);
  const note = backups.some(({ loggedTo }) => loggedTo !== undefined)
    ? `\n\n${LATER_DATABASES}`
    : '';
  printResult(input, plain, () =>
    rows.length === 0 ? `no backups in ${printable(from)}` : table + note,
  );
  return 0;
}

function isoOf(time: number | undefined): string | undefined {
  return time === undefined ? undefined : new Date(time).toISOString();
}

function namedFiles(positionals: readonly string[]): Record<string, string> {
  const databases: Record<string, string> = {};
  for (const positional of positionals) {
    const at = positional.indexOf('=');
    const name = positional.slice(0, at);
    const file = positional.slice(at + 1);
    if (at < 1 || file === '') throw new UsageError(`expected DATABASE=FILE, not "${positional}"`);
    if (Object.hasOwn(databases, name)) throw new UsageError(`database ${name} is specified twice`);
    databases[name] = file;
  }
  if (positionals.length === 0) {
    throw new UsageError('specify a backup directory or S3 URL, or SQLite files as DATABASE=FILE');
  }
  return databases;
}
