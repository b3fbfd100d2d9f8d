import {
  type Database,
  type DatabaseConnection,
  type RowsHandler,
  runRaw,
} from '../../client/index.ts';
import { QuorateError } from '../../common/base/index.ts';
import type { MemoryReservation } from '../../common/rights/index.ts';
import { classify, droppedTable, type StatementKind } from '../../common/sql/index.ts';
import { bound, type Condition, type Step } from './hrana-request.ts';
import { beginsReadOnly } from './read-only.ts';
import { ResultText } from './result-text.ts';

const EMPTY = '{"cols":[],"rows":[],"affected_row_count":0,"last_insert_rowid":null}';

/**
 * Runs a batch as one request if it is a complete transaction in the form of libSQL's `batch()`: BEGIN, statements that
 * each need the success of the one before, COMMIT, and ROLLBACK if that was not reached. Returns undefined if it has
 * another form, or if a statement fails. Then nothing has taken effect, and the steps must run one by one, which shows
 * how far they get.
 */
export async function runWholeTransaction(
  steps: readonly Step[],
  target: Database | DatabaseConnection,
  share: MemoryReservation,
  readOnly: boolean,
): Promise<string | undefined> {
  const inner = innerSteps(steps);
  // Do not combine a batch that contains DROP TABLE: only `SqlStream.run` checks it for cascading deletes.
  if (inner === undefined || inner.some(({ statement }) => droppedTable(statement.sql))) {
    return undefined;
  }
  const isRead = inner.every(({ statement }) => classify(statement.sql).isRead);
  // If the batch must be read-only but might contain a write, run it step by step, so that the error names the write.
  if ((readOnly || beginsReadOnly(steps[0].statement.sql)) && !isRead) return undefined;
  const texts = inner.map(({ statement }) => new ResultText(statement.wantsRows, share));
  const rows = (): RowsHandler => {
    const handlers = texts.map((text) => text.handler());
    return (index, columns, values, taken) => handlers[index](index, columns, values, taken);
  };
  try {
    const statements = inner.map(({ statement }) => bound(statement));
    const request = { kind: 'batch', mode: isRead ? 'read' : 'write', statements, rows } as const;
    const results = await runRaw(target, request, { integers: 'bigint' });
    for (const text of texts) text.check(isRead ? undefined : 'committed');
    const done = texts.map((text, i) => text.json(results[i]));
    const isEnded = steps.length > inner.length + 2;
    const all = [EMPTY, ...done, EMPTY, ...(isEnded ? ['null'] : [])];
    return `{"step_results":[${all.join()}],"step_errors":[${all.map(() => 'null').join()}]}`;
  } catch (error) {
    if (error instanceof QuorateError && mayRunAgain(error)) return undefined;
    throw error;
  }
}

/** Whether a failed batch may be rerun step by step: nothing took effect, and one statement caused the error. */
function mayRunAgain({ code, outcome, statementIndex }: QuorateError): boolean {
  if (outcome === 'unknown' || outcome === 'committed') return false;
  const isOfStatement = statementIndex !== undefined || code.startsWith('SQLITE_');
  return isOfStatement || code === 'PARAMETERS' || code === 'BATCH_TRANSACTION';
}

function innerSteps(steps: readonly Step[]): readonly Step[] | undefined {
  const [first, ...rest] = steps;
  if (first === undefined || first.condition !== undefined || !isOnly('begin', first)) {
    return undefined;
  }
  const last = rest.at(-1);
  const isEnded = last !== undefined && isOnly('rollback', last);
  const commitAt = steps.length - (isEnded ? 2 : 1);
  const inner = steps.slice(1, commitAt);
  if (inner.length === 0 || !isOnly('commit', steps[commitAt])) return undefined;
  if (isEnded && !isFailureOf(last.condition, commitAt)) return undefined;
  const follow = steps.slice(1, commitAt + 1);
  return follow.every(({ condition }, i) => isSuccessOf(condition, i)) ? inner : undefined;
}

function isOnly(wanted: StatementKind, { statement }: Step): boolean {
  const { kind, control } = classify(statement.sql);
  return kind === wanted && control?.isAlone === true;
}

/** Whether `condition` means "statement number `step` succeeded", optionally with "and the transaction is open". */
function isSuccessOf(condition: Condition | undefined, step: number): boolean {
  if (condition?.type !== 'and') return condition?.type === 'ok' && condition.step === step;
  const [one, other, ...more] = condition.conditions;
  return more.length === 0 && isSuccessOf(one, step) && isInTransaction(other);
}

function isInTransaction(condition: Condition | undefined): boolean {
  return condition?.type === 'not' && condition.condition.type === 'is_autocommit';
}

function isFailureOf(condition: Condition | undefined, step: number): boolean {
  return condition?.type === 'not' && isSuccessOf(condition.condition, step);
}
