import { statSync } from 'node:fs';
import { listBackups, openSource, restoreBackup, restoreCluster } from '../app/index.ts';
import { namesText, PAGE_SIZE_BYTES, printable } from '../common/base/index.ts';
import { formatTable } from '../common/sql/index.ts';
import { S3_OPTIONS, s3Of } from './backup-options.ts';
import { type Command, type CommandInput, checkAddress, parseId, UsageError } from './command.ts';
import { BACKUP_KEY_OPTION, KEY_FILE_OPTION, keyFileOf } from './connection.ts';
import { printResult } from './output.ts';
import { copyPages, megabytes } from './page-progress.ts';

/** With more databases than this, only their count and total size are printed. */
const LISTED_MAX = 50;

export const restoreCommand: Command = {
  name: 'restore',
  summary: 'begin a new cluster from a backup, or from SQLite files',
  usage: 'quorate restore --dir D --address HOST:PORT DIR|s3://BUCKET/PREFIX|DATABASE=FILE …',
  description:
    'Makes an empty directory that of the first node of a new cluster. It begins with all databases as they are in a directory or bucket where nodes\n' +
    'keep backups that were started with --backup-to: the newest backup, and the log since. --at takes them as they were at a moment, and --list shows\n' +
    'what is there. The path of one backup takes that one without the log, or with --at its cluster as it was then. Or it begins with the databases\n' +
    'in these files: other backups, or any SQLite database (with pages of 4096 bytes and UTF-8; for others it says how to make a copy that has them).\n' +
    "Such files are not looked through for damage: sqlite3 FILE 'pragma integrity_check' does that. Nothing runs meanwhile; start the node afterwards\n" +
    'with the same --dir and --address, and let others join it. To bring one table back into a cluster that runs: docs/backups.md',
  options: {
    '--dir D': 'data directory, empty or missing',
    '--address HOST:PORT': 'address of the node',
    '--id N': 'id of the node; default: random',
    '--list': 'only list the backups',
    '--at TIME':
      'restore the state at this moment, such as 2026-12-20T14:00:05Z; default: the newest',
    ...KEY_FILE_OPTION,
    ...BACKUP_KEY_OPTION,
    "--only DATABASE|'PATTERN' …":
      "of a place with backups only these databases, such as 'customer-*'; may be repeated",
    ...S3_OPTIONS,
    '--allow-unusable':
      'accept tables, indexes, views and triggers that cannot work in this build of SQLite',
    '--json': 'print JSON',
  },
  examples: [
    'quorate restore --list backups',
    'quorate restore --dir data/1 --address 127.0.0.1:9001 --at 2026-12-20T14:00:05Z s3://bucket/quorate',
    'quorate restore --dir data/1 --address 127.0.0.1:9001 app=backups/app.sqlite',
  ],
  run: runRestore,
};

async function runRestore(input: CommandInput): Promise<number> {
  const [first = '', ...others] = input.positionals;
  const from = isPlace(first) ? first : undefined;
  if (from !== undefined && others.length > 0) {
    throw new UsageError(`name one place with backups, or databases: DATABASE=FILE`);
  }
  if (input.has('list')) return await showBackups(input, from);
  const at = input.parsed('at', timeOf);
  if (at !== undefined && from === undefined) {
    throw new UsageError('--at chooses among the backups of a directory or s3://BUCKET/PREFIX');
  }
  const only = input.list('only');
  if (only !== undefined && from === undefined) {
    throw new UsageError('--only chooses among the databases of a backup');
  }
  const dir = input.required('dir');
  const address = checkAddress(input.required('address'), '--address');
  const id = input.parsed('id', parseId);
  const databases = from === undefined ? namedFiles(input.positionals) : {};
  const allowUnusable = input.has('allow-unusable');
  return await copyPages(async (signal, progress) => {
    const encryptionKey = keyFileOf(input);
    const backupKey = keyFileOf(input, 'backup-key-file');
    const options = { dir, address, id, encryptionKey, allowUnusable, signal, progress };
    if (from === undefined) {
      const restored = await restoreCluster({ ...options, databases });
      return input.has('json') ? JSON.stringify(restored) : told(options, restored);
    }
    const s3 = s3Of(input);
    const restored = await restoreBackup({ ...options, backupKey, from, at, only, s3 });
    for (const each of restored.notes) console.error(printable(`quorate: ${each}`));
    if (input.has('json')) return JSON.stringify(restored);
    const moment = isoOf(restored.loggedTo);
    const log = moment === undefined ? '' : `, and its log up to ${moment}`;
    return `backup ${restored.backup}${log}\n${told(options, restored)}`;
  });
}

function told(
  { dir, address }: { readonly dir: string; readonly address: string },
  { databases }: Awaited<ReturnType<typeof restoreCluster>>,
): string {
  const pages = databases.reduce((sum, each) => sum + each.pages, 0);
  return [
    ...(databases.length > LISTED_MAX
      ? [`${databases.length} databases: ${megabytes(pages)} MB`]
      : databases.map((each) => `${printable(each.name)}: ${megabytes(each.pages)} MB`)),
    `start the node with its usual options, among them: quorate start --dir ${dir} --address ${address}`,
  ].join('\n');
}

/** Whether an argument is a backup directory or S3 URL rather than `DATABASE=FILE`. Database names have no slash. */
function isPlace(positional: string): boolean {
  const [name = '', ...rest] = positional.split('=');
  if (positional === '' || (rest.length > 0 && !/[/\\]/.test(name))) return false;
  if (/^s3:/i.test(name) || statSync(positional, { throwIfNoEntry: false })?.isFile() !== true) {
    return true;
  }
  throw new UsageError(
    `${positional} is a file: say which database it is, such as app=${positional}`,
  );
}

async function showBackups(input: CommandInput, from: string | undefined): Promise<number> {
  if (from === undefined) throw new UsageError('--list needs a directory or s3://BUCKET/PREFIX');
  const backups = await listBackups(await openSource(from, s3Of(input)));
  const plain = backups.map((backup) => ({
    ...backup,
    time: isoOf(backup.time),
    loggedTo: isoOf(backup.loggedTo),
  }));
  const rows = plain.map(({ name, time, loggedTo, problem, databases }) => {
    const bytes = databases?.reduce((sum, database) => sum + database.bytes, 0);
    const size = bytes === undefined ? '' : megabytes(bytes / PAGE_SIZE_BYTES);
    const names = databases && namesText(databases.map((database) => database.name));
    const times = [time, loggedTo].map((each = '') => each.replace(/\.\d+Z$/, 'Z'));
    return [...times, size, problem ?? names ?? '', name];
  });
  const headers = ['time', 'log until', 'MB', 'databases', 'backup'];
  const table = formatTable(headers, rows, { mode: 'column' });
  printResult(input, plain, () => (rows.length === 0 ? `no backups in ${printable(from)}` : table));
  return 0;
}

function isoOf(time: number | undefined): string | undefined {
  return time === undefined ? undefined : new Date(time).toISOString();
}

/** Format of --at. The time zone is required, so that the text means the same moment on every computer. */
const MOMENT = /^(\d{4}-\d\d-\d\d)[T ]\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:\d\d)$/i;

function timeOf(text: string): number {
  const [moment = '', day] = MOMENT.exec(text.trim()) ?? [];
  const time = Date.parse(moment.replace(' ', 'T'));
  if (!Number.isNaN(time) && isDay(day)) return time;
  throw new UsageError(
    `--at must be a moment with its zone, such as 2026-12-20T14:00Z or 2026-12-20T15:00+01:00, not "${text}"`,
  );
}

/** Whether the date exists. `Date.parse` alone would accept 30 February as 2 March. */
function isDay(text: string): boolean {
  const time = Date.parse(text);
  return !Number.isNaN(time) && new Date(time).toISOString().startsWith(text);
}

function namedFiles(positionals: readonly string[]): Record<string, string> {
  const databases: Record<string, string> = {};
  for (const positional of positionals) {
    const at = positional.indexOf('=');
    const name = positional.slice(0, at);
    const file = positional.slice(at + 1);
    if (at < 1 || file === '') throw new UsageError(`not DATABASE=FILE: "${positional}"`);
    if (Object.hasOwn(databases, name)) throw new UsageError(`${name} is named twice`);
    databases[name] = file;
  }
  if (positionals.length === 0) {
    throw new UsageError('name a place with backups, or the databases: DATABASE=FILE');
  }
  return databases;
}
