import { AsyncLocalStorage } from 'node:async_hooks';
import { must, QuorateError, sharedValue } from '../../common/base/index.ts';
import { isInternalName } from '../../common/migration-rules/index.ts';
import { classify, quoteText } from '../../common/sql/index.ts';
import { atStatement, withUndoneNote } from '../call-errors.ts';
import type { RowsHandler, RunRequest, RunResponse, StatementText } from '../links/link.ts';
import { countersOf } from '../links/statement-context.ts';
import { changesData, textsOf } from '../links/statement-effects.ts';
import { toStatement } from '../rows/values.ts';
import { isMissingInternalTable, NEW_QUEUE_JOBS } from './internal-tables.ts';

/*
 * Fences the writes that a lock's callback makes, whichever handle or ORM makes them: each commits only together with a
 * statement that fails unless the lock is still held (LOCK). The callback is known by its async context. A queue's
 * handler holds its job in the same way.
 */

/** A database, session or connection. All handles of a client share its `deadlocks`. */
interface Handle {
  readonly name: string;
  readonly context: { readonly deadlocks: object };
}

/** A lock whose callback has started the running code. */
export interface Fence {
  /** A table and a WHERE clause that find one row while the lock is held, and none afterwards. */
  readonly held: { readonly sql: string; readonly args: readonly (string | number)[] };
  /** The handle that has taken the lock. */
  readonly handle: Handle;
  /** False once the callback has ended. A timer or a queue may keep its context for ever. */
  isRunning(): boolean;
  /** Resolves after the callback has ended: to true if the leader has confirmed that the lock was held until then. */
  readonly wasReleased: Promise<boolean>;
  /** Aborts the lock's signal, and returns LOCK_LOST for a write. */
  refusal(): QuorateError;
}

const NONE: readonly Fence[] = [];
const enclosing = sharedValue('lock-fences', () => new AsyncLocalStorage<readonly Fence[]>());

/** Runs the callback of a lock. */
export function runFenced<T>(fence: Fence, callback: () => Promise<T>): Promise<T> {
  const outer = enclosing.getStore()?.filter((each) => each.isRunning()) ?? NONE;
  // A query builder that the callback returns starts only when it is awaited, so that must happen in the context.
  return enclosing.run([...outer, fence], async () => await callback());
}

/** Returns the locks of a handle's database whose callbacks are making the current call, outermost first. */
export function enclosingFences(handle: Handle): readonly Fence[] {
  const isOwn = (fence: Fence): boolean =>
    fence.isRunning() && isSameDatabase(fence.handle, handle);
  return enclosing.getStore()?.filter(isOwn) ?? NONE;
}

export function isSameDatabase(one: Handle, other: Handle): boolean {
  return one.name === other.name && one.context.deadlocks === other.context.deadlocks;
}

/** Whether a request changes the application's data. Quorate's own writes, such as heartbeats, must go on without a lock. */
export function needsFences(run: RunRequest): boolean {
  const isData = (table: string): boolean => table === NEW_QUEUE_JOBS || !isInternalName(table);
  const changes = (sql: string): boolean =>
    changesData(sql) && isData(classify(sql).target?.name ?? '');
  return run.write && run.kind !== 'schema' && textsOf(run).some(changes);
}

/**
 * Returns a query without rows that fails unless the lock is held: `abs` overflows for the smallest integer. Unlike the
 * INSERT of `Lock.fence`, it leaves `changes()` alone.
 */
export function fenceStatement({ held }: Fence): StatementText {
  const count = `select count(*) as held from ${held.sql}`;
  const sql = `select 1 from (${count}) where abs(held - 9223372036854775807 - 1) < 0`;
  return toStatement(sql, held.args);
}

/** Returns the same query without parameters, so that a script can begin with it. */
function fenceInScript(fence: Fence): string {
  const values = fence.held.args.map((each) => (typeof each === 'string' ? quoteText(each) : each));
  return fenceStatement(fence).sql.replaceAll('?', () => String(values.shift()));
}

function meansNotHeld(error: unknown): boolean {
  const overflows = error instanceof QuorateError && error.message.includes('integer overflow');
  return overflows || isMissingInternalTable(error);
}

/**
 * Handles the failure of a fence's statement. Returns only if the write has merely been overtaken by the lock's release,
 * as one that the callback has not awaited. Otherwise throws LOCK_LOST, or `error` if that has another cause.
 */
export async function requireReleased(fence: Fence, error: unknown): Promise<void> {
  if (!meansNotHeld(error)) throw error;
  if (fence.isRunning() || !(await fence.wasReleased)) throw fence.refusal();
}

/** Sends a request behind its fences, if it needs them, and returns the result or error of that request alone. */
export async function sendFenced(
  run: RunRequest,
  fences: readonly Fence[],
  isDedicated: boolean,
  send: (run: RunRequest) => Promise<RunResponse>,
): Promise<RunResponse> {
  const isRefused = !isDedicated && readsMissingCounters(run.statements[0]);
  if (fences.length === 0 || !needsFences(run) || isRefused) return await send(run);
  try {
    const end = await send(behindFences(run, fences));
    return { ...end, results: end.results.slice(fences.length) };
  } catch (error) {
    if (!(error instanceof QuorateError) || error.statementIndex === undefined) throw error;
    const fence = fences.at(error.statementIndex);
    const ownIndex = Math.max(0, error.statementIndex - fences.length);
    if (fence === undefined || !meansNotHeld(error)) {
      if (run.kind !== 'statement') throw atStatement(error, ownIndex);
      throw withUndoneNote(atStatement(error, undefined), run.statements[0].sql);
    }
    await requireReleased(fence, error);
    const others = fences.filter((each) => each !== fence);
    return await sendFenced(run, others, isDedicated, send);
  }
}

/** The server refuses such a first statement. Behind a fence, it would run, with counters of zero. */
function readsMissingCounters({ sql, parameters }: StatementText): boolean {
  return classify(sql).readsCounters() && countersOf(parameters) === undefined;
}

function behindFences(run: RunRequest, fences: readonly Fence[]): RunRequest {
  const { rows: ownRows, statements } = run;
  const rows = (): RowsHandler => {
    const take = must(ownRows)();
    return (index, columns, values, taken) =>
      index < fences.length ? taken() : take(index - fences.length, columns, values, taken);
  };
  const shifted = { ...run, rows: ownRows && rows };
  if (run.kind !== 'script')
    return {
      ...shifted,
      kind: 'batch',
      statements: [...fences.map(fenceStatement), ...statements],
    };
  const sql = [...fences.map(fenceInScript), statements[0].sql].join(';\n');
  return { ...shifted, statements: [{ ...statements[0], sql }] };
}
