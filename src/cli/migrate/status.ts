import type { CallOptions } from '../../client/index.ts';
import { printable } from '../../common/base/index.ts';
import {
  type CommandTarget,
  readOverviewWithFailures,
  type SchemaOverview,
} from '../../migrations/index.ts';
import { type CommandInput, UsageError } from '../../settings/index.ts';
import type { Command } from '../command.ts';
import { connectionOf } from '../connection-options.ts';
import { missingDatabaseHint } from '../database-hints.ts';
import { isPattern } from '../each-database.ts';
import { untilStopped } from '../terminal/interrupt.ts';
import { printResult } from '../terminal/output.ts';
import { withWaitingNotice } from '../terminal/waiting-notice.ts';
import { COMMON_OPTIONS, reportOnEach, targetOf, withOwnDatabase } from './common.ts';
import { statusText } from './display/status-text.ts';
import { standardScreen, View } from './display/view.ts';
import { waitJson, waitLines } from './display/wait.ts';
import { pollUntilDone } from './poll.ts';

export const statusCommand: Command = {
  name: 'status',
  summary: 'show the applied and pending migrations, and what they are waiting for',
  usage: "quorate migrate status -s HOST:PORT,… -d DATABASE|'PATTERN' [options]",
  description:
    'For each namespace, or only the one given with -n, shows the registered instances, ' +
    'the applied and failed migrations, and the next migration. If that migration is blocked, ' +
    'shows why and suggests a command that unblocks it.\n\nWith a pattern, groups the databases that are in the same state.',
  options: {
    ...COMMON_OPTIONS,
    '--local': "read from the first server's local data, which works without a leader",
    '-w, --watch': 'keep running, and show the status whenever it changes',
  },
  examples: [
    'quorate migrate status -s 127.0.0.1:9001 -d app',
    'quorate migrate status -s 127.0.0.1:9001 -d app --watch',
    "quorate migrate status -s 127.0.0.1:9001 -d 'customer-*'",
  ],
  maxArguments: 0,
  run: runStatus,
};

async function runStatus(input: CommandInput): Promise<number> {
  const target = targetOf(input);
  const namespace = input.text('namespace');
  if (isPattern(input.text('database') ?? '')) return await statusOfEach(input);
  return await withOwnDatabase(input, async (database, servers) => {
    const local: CallOptions = input.has('local')
      ? { consistency: 'local', readFrom: servers[0] }
      : {};
    const look = (options: CallOptions): Promise<SchemaOverview> =>
      readOverviewWithFailures(database, namespace, { ...local, ...options });
    if (input.has('watch')) {
      const view = new View(standardScreen, input.has('json'));
      const show = (found: SchemaOverview): void => {
        const board = { lines: text(found, target).split('\n'), progress: [] };
        view.board(board, { event: 'status', namespaces: statusJson(found, target) });
      };
      await untilStopped((signal) => pollUntilDone({ view, show, signal, target, look }));
      return 0;
    }
    const found = await withWaitingNotice(servers, () => look({}));
    printResult(input, statusJson(found, target), () => text(found, target, namespace));
    const hint = found.statuses.length === 0 ? await missingDatabaseHint(database) : undefined;
    if (hint !== undefined) console.error(`quorate: ${hint}`);
    return 0;
  });
}

function statusOfEach(input: CommandInput): Promise<number> {
  if (input.has('watch'))
    throw new UsageError('--watch needs the name of one database, not a pattern');
  const namespace = input.text('namespace');
  const [readFrom] = connectionOf(input).servers;
  const local: CallOptions = input.has('local') ? { consistency: 'local', readFrom } : {};
  return reportOnEach(input, async (database, target, signal) => {
    const found = await readOverviewWithFailures(database, namespace, { ...local, signal });
    return { json: statusJson(found, target), lines: summary(found, target), code: 0 };
  });
}

/** Returns the state of a database without times, so that databases in the same state have the same lines. */
function summary(
  { statuses, waits, failures = [] }: SchemaOverview,
  target: CommandTarget,
): readonly string[] {
  if (statuses.length === 0) return ['no migrations'];
  return statuses.flatMap(({ namespace, version, applied, pending, running = [] }) => {
    const last = applied[0] === undefined ? '' : `, last applied: ${applied[0].name}`;
    const failed = [...pending, ...failures.filter((each) => each.namespace === namespace)];
    return [
      `namespace ${namespace}: version ${version}${last}`,
      ...running.map(({ name, phase }) => `  ${name}: ${phase}`),
      ...failed.flatMap(({ name, error }) =>
        error === '' ? [] : `  ${name} has failed: ${error}`,
      ),
      ...waits
        .filter((wait) => wait.namespace === namespace)
        .flatMap((wait) => waitLines(wait, target).map((line) => `  ${line}`)),
    ].map(printable);
  });
}

function text(
  { statuses, waits, failures }: SchemaOverview,
  target: CommandTarget,
  namespace?: string,
): string {
  if (statuses.length === 0) {
    const which = namespace === undefined ? '' : ` of the namespace ${namespace}`;
    return printable(`no instance has registered migrations${which} in this database`);
  }
  return statuses.map((status) => statusText(status, waits, target, failures)).join('\n');
}

function statusJson(
  { statuses, waits, failures = [] }: SchemaOverview,
  target: CommandTarget,
): readonly object[] {
  return statuses.map((status) => ({
    ...status,
    waits: waits
      .filter(({ namespace }) => namespace === status.namespace)
      .map((wait) => waitJson(wait, target)),
    failures: failures.filter(({ namespace }) => namespace === status.namespace),
  }));
}
