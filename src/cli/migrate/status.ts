import type { CallOptions } from '../../client/index.ts';
import { printable } from '../../common/base/index.ts';
import { type Look, lookWithFailures, type Where } from '../../migrations/index.ts';
import type { Command, CommandInput } from '../command.ts';
import { missingDatabase } from '../databases.ts';
import { untilStopped } from '../interrupt.ts';
import { printResult } from '../output.ts';
import { waitingFor } from '../patience.ts';
import { COMMON_OPTIONS, whereOf, withOwnDatabase } from './common.ts';
import { statusText } from './display/status.ts';
import { standardScreen, View } from './display/view.ts';
import { waitJson } from './display/wait.ts';
import { follow } from './follow.ts';

export const statusCommand: Command = {
  name: 'status',
  summary: 'show what is applied, what comes next, and what it waits for',
  usage: 'quorate migrate status -s HOST:PORT,… -d DATABASE [options]',
  description:
    'Shows every namespace, or one: who takes part, what has failed, what comes next and what it waits for, with the command that would end the wait.',
  options: {
    ...COMMON_OPTIONS,
    '--local': 'use the data of the first server, even without a leader',
    '-w, --watch': 'show it again whenever it changes',
  },
  examples: [
    'quorate migrate status -s 127.0.0.1:9001 -d app',
    'quorate migrate status -s 127.0.0.1:9001 -d app --watch',
  ],
  words: 0,
  run: runStatus,
};

async function runStatus(input: CommandInput): Promise<number> {
  const where = whereOf(input);
  const namespace = input.text('namespace');
  return await withOwnDatabase(input, async (database, servers) => {
    const local: CallOptions = input.has('local')
      ? { consistency: 'local', readFrom: servers[0] }
      : {};
    const look = (options: CallOptions): Promise<Look> =>
      lookWithFailures(database, namespace, { ...local, ...options });
    if (input.has('watch')) {
      const view = new View(standardScreen, input.has('json'));
      const show = (found: Look): void => {
        const board = { lines: text(found, where).split('\n'), progress: [] };
        view.board(board, { event: 'status', namespaces: statusJson(found, where) });
      };
      await untilStopped((signal) => follow({ view, show, signal, where, look }));
      return 0;
    }
    const found = await waitingFor(servers, () => look({}));
    printResult(input, statusJson(found, where), () => text(found, where, namespace));
    const hint = found.statuses.length === 0 ? await missingDatabase(database) : '';
    if (hint !== '') console.error(`quorate: ${hint}`);
    return 0;
  });
}

function text({ statuses, waits, failures }: Look, where: Where, namespace?: string): string {
  if (statuses.length === 0) {
    const which = namespace === undefined ? '' : ` of the namespace ${namespace}`;
    return printable(`no program has registered migrations${which} here`);
  }
  return statuses.map((status) => statusText(status, waits, where, failures)).join('\n');
}

function statusJson({ statuses, waits, failures = [] }: Look, where: Where): readonly object[] {
  return statuses.map((status) => ({
    ...status,
    waits: waits
      .filter(({ namespace }) => namespace === status.namespace)
      .map((wait) => waitJson(wait, where)),
    failures: failures.filter(({ namespace }) => namespace === status.namespace),
  }));
}
