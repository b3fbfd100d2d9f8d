import { ByteReader, logIndex, type Value } from '../../src/common/base/index.ts';
import {
  decodeExtensionRequest,
  decodeExtensionResponse,
  type ExtensionRequest,
  type ExtensionWork,
  encodeExtensionRequest,
  encodeExtensionResponse,
  encodeExtensionRun,
  type NodeRequest,
  type ReceivedRequest,
  readParameters,
  restoreStatement,
  type StatementBatch,
  type StatementText,
} from '../../src/common/wire/index.ts';
import type { RequestEnd, StatementResult } from '../../src/core/machine/index.ts';

const BATCH: ExtensionWork = {
  consistency: 'linearizable',
  kind: 'batch',
  mode: 'write',
  minimumIndex: logIndex(0),
  maxStalenessMs: undefined,
  maxStalenessEntries: undefined,
  declaration: '',
  inTransaction: false,
  database: '',
  statements: [],
};

/** Returns the statements of a batch in their encoded form. */
export function packed(statements: readonly StatementText[]): StatementBatch {
  const message = encodeExtensionRun(1, 0, 0, { ...BATCH, statements });
  const run = decodeExtensionRequest(message[4], message.subarray(8));
  if (run.type !== 'run' || run.work.action !== 'batch') throw new Error('not a batch');
  return run.work.statements;
}

/** A Run as its sender writes it. */
export interface SentRun extends ExtensionWork {
  readonly type: 'run';
  readonly request: number;
  readonly stream: number;
  readonly deadlineMs: number;
}

export type SentRequest = ExtensionRequest | SentRun;

export function encodeRequest(request: SentRequest): Uint8Array {
  if (request.type !== 'run') return encodeExtensionRequest(request);
  return encodeExtensionRun(request.request, request.stream, request.deadlineMs, request);
}

/** Returns a request as sent, without fields that servers ignore. Throws DecodeError for a script with names. */
export function unpacked(request: ReceivedRequest): SentRequest {
  if (request.type !== 'run') return request;
  const { work, format: _, timeoutMs, ...asked } = request;
  const { action } = work;
  if (action === 'describe') throw new Error('no Run');
  return {
    ...asked,
    deadlineMs: timeoutMs,
    kind:
      action === 'changes' || action === 'restore' || action === 'draft' || action === 'replay'
        ? 'statement'
        : action,
    ...(action === 'draft' || action === 'replay' ? { steps: work } : {}),
    ...(action === 'restore' ? { restores: true } : {}),
    ...(action === 'changes' ? { changes: work } : {}),
    mode: action === 'batch' ? work.mode : 'write',
    borrows: action === 'statement' ? work.borrows : undefined,
    statements: statementsOf(work),
  };
}

function statementsOf(work: NodeRequest['work']): readonly StatementText[] {
  const positional = (sql: string, values: readonly Value[]): readonly StatementText[] => [
    { sql, parameters: { kind: 'positional', values } },
  ];
  switch (work.action) {
    case 'batch': {
      const reader = new ByteReader(work.statements.parameters);
      return work.statements.runs.flatMap(({ sql, count }) =>
        Array.from({ length: count }, () => ({ sql, parameters: readParameters(reader) })),
      );
    }
    case 'statement':
    case 'script':
      return [{ sql: work.sql, parameters: work.parameters }];
    case 'analyze':
    case 'changes':
    case 'draft':
    case 'replay':
      return [];
    case 'restore':
      return [restoreStatement(work.step)];
    case 'describe':
      return positional(work.sql, []);
    default:
      return positional(work.json, []);
  }
}

type ReadableEnd =
  | Exclude<RequestEnd, { readonly kind: 'done' }>
  | { readonly kind: 'done'; readonly results: readonly StatementResult[] };

/** Returns the end of a request with its results as objects. */
export function readable(end: RequestEnd): ReadableEnd {
  if (end.kind !== 'done') return end;
  const { results } = end;
  if (!(results instanceof Uint8Array)) return { kind: 'done', results };
  const message = encodeExtensionResponse({
    type: 'end',
    request: 1,
    index: logIndex(0),
    nodeId: 0n,
    inTransaction: false,
    results,
  });
  const decoded = decodeExtensionResponse(message[4], message.subarray(8));
  if (decoded.type !== 'end') throw new Error('not an End');
  return { kind: 'done', results: decoded.results };
}
