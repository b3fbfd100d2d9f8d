import type { Cluster } from '../../client/index.ts';
import { printable } from '../../common/base/index.ts';
import type { ActivityEntry } from '../../common/metrics/index.ts';
import { type CommandInput, UsageError } from '../../settings/index.ts';
import { commandLine } from '../backups/replacement.ts';
import type { Command } from '../command.ts';
import { CONNECTION_OPTIONS, connectionOrLocal, withDatabase } from '../connection-options.ts';
import { formatTable } from '../tables/format-table.ts';
import { printResult } from '../terminal/output.ts';
import { withWaitingNotice } from '../terminal/waiting-notice.ts';

/** More waiting writes than this would push their holder off the screen. */
const WAITING_MAX = 10;
const SQL_LENGTH_MAX = 100;
const HEADERS = ['id', 'database', 'state', 'age', 'idle', 'client', 'last SQL'];

export const activityCommand: Command = {
  name: 'activity',
  summary: 'show who holds or waits for a write lock, and long queries',
  usage: 'quorate activity [-s HOST:PORT,…] [--json]',
  description:
    'Asks every member for the transactions that hold a write lock, the writes that wait for one, and the queries ' +
    'that have run for a second or more. SQL is shown without its values.\n\n' +
    'The exit code is 1 if a member could not be asked.',
  options: {
    ...CONNECTION_OPTIONS,
    '--json': 'print JSON, with all waiting writes and longer SQL',
  },
  examples: ['quorate activity -s 127.0.0.1:9001'],
  maxArguments: 0,
  run: async (input) => {
    const activity = await withCluster(input, (cluster) => cluster.activity());
    const { entries, unknown } = activity;
    const where = unknown.length === 0 ? '' : ' on the members that answered';
    printResult(input, activity, () =>
      entries.length === 0
        ? `No write lock is held, and no long query is running${where}.`
        : `${textOf(entries)}\n\nTo end one of them, run: ${commandLine(input, 'cancel', ['ID'])}`,
    );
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
    'A transaction that is already committing is left alone.\n\n' +
    'The exit code is 1 if nothing was cancelled.',
  options: CONNECTION_OPTIONS,
  examples: ['quorate cancel -s 127.0.0.1:9001 3k9f2-1742'],
  maxArguments: 1,
  run: async (input) => {
    const [id] = input.positionals;
    if (id === undefined) throw new UsageError('this command takes an id from quorate activity');
    const isCancelled = await withCluster(input, (cluster) => cluster.cancel(id));
    if (isCancelled) console.log(`cancelled ${id}`);
    else
      console.error(
        `quorate: nothing was cancelled: ${id} is not in progress; see quorate activity`,
      );
    return isCancelled ? 0 : 1;
  },
};

function withCluster<T>(input: CommandInput, run: (cluster: Cluster) => Promise<T>): Promise<T> {
  const connection = connectionOrLocal(input);
  return withDatabase({ ...connection, database: 'main' }, ({ cluster }) =>
    withWaitingNotice(connection.servers, () => run(cluster)),
  );
}

function textOf(entries: readonly ActivityEntry[]): string {
  const waiting = entries.filter(({ state }) => state === 'waiting');
  const shown = [
    ...entries.filter(({ state }) => state !== 'waiting'),
    ...waiting.slice(0, WAITING_MAX),
  ];
  const rows = shown.map(({ id, database, state, ageMs, idleMs, client, sql, queued }) => [
    id,
    database,
    queued === undefined ? state : `${state} (+${queued})`,
    secondsText(ageMs),
    idleMs === 0 ? '' : secondsText(idleMs),
    client,
    sql.length > SQL_LENGTH_MAX ? `${sql.slice(0, SQL_LENGTH_MAX)}…` : sql,
  ]);
  const table = formatTable(
    HEADERS,
    rows.map((row) => row.map(printable)),
    { mode: 'column' },
  ).trimEnd();
  const more =
    waiting.length > WAITING_MAX ? `\n… and ${waiting.length - WAITING_MAX} more waiting` : '';
  return `${table}${more}`;
}

function secondsText(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}
