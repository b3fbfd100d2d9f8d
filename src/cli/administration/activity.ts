import { printable, shortened } from '../../common/base/index.ts';
import {
  type ActivityEntry,
  type ConflictEntry,
  phaseText,
  type RunningMigration,
} from '../../common/metrics/index.ts';
import { UsageError } from '../../settings/index.ts';
import type { Command } from '../command.ts';
import {
  CONNECTION_OPTIONS,
  connectionOrLocal,
  TOKEN_CONNECTION_OPTIONS,
  withCluster,
} from '../connection-options.ts';
import { developmentAddress } from '../development-node.ts';
import { reportTable } from '../tables/format-table.ts';
import { printResult } from '../terminal/output.ts';
import { commandLine } from '../terminal/suggested-commands.ts';

/** More waiting writes than this would push their holder off the screen. */
const WAITING_MAX = 10;
const CONFLICTS_MAX = 10;
const SQL_LENGTH_MAX = 100;
const HEADERS = ['id', 'database', 'state', 'age', 'idle', 'client', 'last SQL'];
const MIGRATION_HEADERS = ['database', 'migration', 'node', 'phase'];
const CONFLICT_HEADERS = ['database', 'conflicts', 'latest', 'client', 'what had changed'];

export const activityCommand: Command = {
  name: 'activity',
  summary: 'show who holds or waits for a write lock, long queries, and conflicts',
  usage: 'quorate activity [-s HOST:PORT,…] [--json]',
  description:
    'Asks every member for the transactions that hold a write lock, the writes that wait for one, and the queries ' +
    'and read-only transactions that have run for a second or more. It also lists the migrations that are under way, and the statements at which concurrent transactions have ' +
    'conflicted in the last five minutes. SQL is shown without its values.\n\n' +
    'The exit code is 1 if a member could not be asked.',
  options: {
    ...TOKEN_CONNECTION_OPTIONS,
    '--json': 'print JSON, with all waiting writes and conflicts, and longer SQL',
  },
  examples: ['quorate activity -s 127.0.0.1:9001'],
  maxArguments: 0,
  run: async (input) => {
    const activity = await withCluster(
      connectionOrLocal(input, await developmentAddress(input)),
      (cluster) => cluster.activity(),
    );
    const { entries, conflicts = [], migrations = [], unknown } = activity;
    const where = unknown.length === 0 ? '' : ' on the members that answered';
    const inProgress =
      entries.length === 0
        ? `No write lock is held, and no long query is running${where}.`
        : `${textOf(entries)}\n\nTo end one of them, run: ${commandLine(input, 'cancel', ['ID'])}${entries.map(holdWarning).join('')}`;
    const parts = [inProgress];
    if (migrations.length > 0) parts.push(migrationsText(migrations));
    if (conflicts.length > 0) parts.push(conflictsText(conflicts));
    printResult(input, activity, () => parts.join('\n\n'));
    for (const { address, reason } of unknown)
      console.error(printable(`The activity of ${address} is unknown: ${reason}`));
    return unknown.length === 0 ? 0 : 1;
  },
};

export const cancelCommand: Command = {
  name: 'cancel',
  summary: 'roll back a transaction, or interrupt a statement',
  usage: 'quorate cancel [-s HOST:PORT,…] ID',
  description:
    'Ends the transaction or statement that `quorate activity` lists under this id. Its client gets an error. ' +
    'A transaction that is already committing is left alone. ' +
    "Cancelling a migration also puts the database's migrations on hold, until `quorate migrate release`.\n\n" +
    'The exit code is 1 if nothing was cancelled.',
  options: CONNECTION_OPTIONS,
  examples: ['quorate cancel -s 127.0.0.1:9001 3k9f2-1742'],
  maxArguments: 1,
  run: async (input) => {
    const [id] = input.positionals;
    if (id === undefined) throw new UsageError('this command takes an id from quorate activity');
    const { entry, isCancelled } = await withCluster(
      connectionOrLocal(input, await developmentAddress(input)),
      async (cluster) => ({
        entry: (await cluster.activity()).entries.find((each) => each.id === id),
        isCancelled: await cluster.cancel(id),
      }),
    );
    if (!isCancelled) {
      console.error(
        `quorate: nothing was cancelled: ${id} is not in progress; see quorate activity`,
      );
      return 1;
    }
    console.log(`cancelled ${id}`);
    if (entry?.migration !== undefined) {
      const { database, migration } = entry;
      const namespace = migration.namespace === 'app' ? [] : ['-n', migration.namespace];
      const release = commandLine(input, 'migrate release', ['-d', database, ...namespace]);
      const hold = `${migration.name} was rolled back, and the migrations of ${database} are now on hold.`;
      console.log(printable(`${hold} To resume them, run: ${release}`));
    }
    return 0;
  },
};

function holdWarning({ id, database, migration }: ActivityEntry): string {
  if (migration === undefined) return '';
  return `\n${printable(`Cancelling ${id} also puts the migrations of ${database} on hold.`)}`;
}

function migrationsText(migrations: readonly RunningMigration[]): string {
  const rows = migrations.map((each) => [each.database, each.name, each.node, phaseText(each)]);
  return `Migrations that are under way:\n${reportTable(MIGRATION_HEADERS, rows)}`;
}

function textOf(entries: readonly ActivityEntry[]): string {
  const waiting = entries.filter(({ state }) => state === 'waiting');
  const shown = [
    ...entries.filter(({ state }) => state !== 'waiting'),
    ...waiting.slice(0, WAITING_MAX),
  ];
  const rows = shown.map(
    ({ id, database, state, ageMs, idleMs, client, sql, queued, lockReason }) => [
      id,
      database,
      [state, lockReason && `(${lockReason})`, queued && `(+${queued})`].filter(Boolean).join(' '),
      secondsText(ageMs),
      idleMs === 0 ? '' : secondsText(idleMs),
      client,
      shortened(sql, SQL_LENGTH_MAX),
    ],
  );
  const more =
    waiting.length > WAITING_MAX ? `\n… and ${waiting.length - WAITING_MAX} more waiting` : '';
  return `${reportTable(HEADERS, rows)}${more}`;
}

function conflictsText(conflicts: readonly ConflictEntry[]): string {
  const rows = conflicts
    .slice(0, CONFLICTS_MAX)
    .map(({ database, count, agoMs, client, sql }) => [
      database,
      `${count}`,
      `${secondsText(agoMs)} ago`,
      client,
      sql === '' ? '(the schema, or the whole database)' : shortened(sql, SQL_LENGTH_MAX),
    ]);
  const more =
    conflicts.length > CONFLICTS_MAX
      ? `\n… and ${conflicts.length - CONFLICTS_MAX} more statements`
      : '';
  return `Recent conflicts of concurrent transactions:\n${reportTable(CONFLICT_HEADERS, rows)}${more}`;
}

function secondsText(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}
