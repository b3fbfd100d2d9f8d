import { type LogIndex, QuorateError } from '../../common/base/index.ts';
import { conflict, isDraftConflict, type Step } from '../../common/drafts/index.ts';
import { classify, splitStatements } from '../../common/sql/index.ts';
import { asReceived, type DraftWork, type ReplayWork } from '../../common/wire/index.ts';
import type { Call } from '../call.ts';
import type { ClientContext } from '../client-context.ts';
import type { Attempt, Task } from '../links/dispatcher.ts';
import type { DatabaseRequest, RunRequest } from '../links/link.ts';
import { INTEGER_READERS } from '../rows/results.ts';
import { withoutParameters } from '../rows/values.ts';

/** Returns the steps of a request. They share no memory with the application's parameters. */
export function stepsOf({ kind, statements, rowsRead }: RunRequest): readonly Step[] {
  const format = 'extension';
  if (kind === 'script') {
    const parameters = asReceived(statements[0].parameters);
    return splitStatements(statements[0].sql).map((sql) => ({
      sql,
      parameters,
      rows: 'drop',
      format,
    }));
  }
  return statements.map(({ sql, parameters: given }) => {
    const received = asReceived(given);
    const needsOneRow = rowsRead?.() === 1 && classify(sql).kind === 'select';
    const context = { ...received.context, firstRowOnly: true };
    return {
      sql,
      parameters: needsOneRow ? { ...received, context } : received,
      rows: 'send',
      format,
    };
  });
}

/** What the link sees in place of the steps, so that it knows whether the request waits for the write lock. */
const LABELS = {
  draft: [withoutParameters('select')],
  replay: [withoutParameters('begin immediate')],
} as const;

/** Returns the request for a draft or replay, with the database and declaration of the application's request. */
export function stepsRequest(
  run: RunRequest,
  steps: DraftWork | ReplayWork,
  rows?: DatabaseRequest['rows'],
): RunRequest {
  const write = steps.action === 'replay';
  const request = linearizableRequest(run, LABELS[steps.action]);
  return { ...request, steps, write, rows, readFrom: write ? 'leader' : undefined };
}

function linearizableRequest(run: RunRequest, statements: RunRequest['statements']): RunRequest {
  return {
    kind: 'statement',
    statements,
    steps: undefined,
    write: false,
    rows: undefined,
    consistency: 'linearizable',
    minimumIndex: run.minimumIndex,
    maxStalenessMs: undefined,
    maxStalenessEntries: undefined,
    declaration: run.declaration,
    inTransaction: false,
    database: run.database,
    readFrom: undefined,
    integers: INTEGER_READERS.auto,
    form: 'indexed',
  };
}

/** Sends steps to a node, and to another one after a passing failure. A conflict is final for these steps. */
export function dispatchSteps<T>(
  { dispatcher }: ClientContext,
  { write, readFrom }: Task,
  call: Call,
  attempt: Attempt<T>,
): Promise<T> {
  let hasConflict = false;
  return dispatcher.run(
    { write, readFrom, repeatable: () => !hasConflict },
    call,
    async (endpoint) => {
      try {
        if (endpoint.protocol === 'plain')
          throw conflict('a node that runs C dqlite has become the leader');
        return await attempt(endpoint);
      } catch (error) {
        hasConflict = error instanceof QuorateError && isDraftConflict(error);
        throw error;
      }
    },
  );
}

/** Returns the log index of a linearizable read at the leader. The read has a call of its own, since it may outlast `call`. */
export async function readIndexOfLeader(
  { dispatcher }: ClientContext,
  run: RunRequest,
  call: Call,
): Promise<LogIndex> {
  // The reserved name keeps the statement out of the application's statistics.
  const statements = [withoutParameters('select 1 as __quorate_read_index')];
  const read: RunRequest = { ...linearizableRequest(run, statements), readFrom: 'leader' };
  const own = call.detached(0);
  try {
    return (await dispatcher.run(read, own, (leader) => leader.run(read, own))).index;
  } finally {
    own.finish();
  }
}
