import { NO_ROWID, QuorateError, type Value } from '../../common/base/index.ts';
import type { RecordedStep } from '../../common/drafts/index.ts';
import { ExtensionRowsReader, type StatementResult } from '../../common/wire/index.ts';
import { failureError, withOutcome } from '../call-errors.ts';
import type { RunRequest } from '../links/link.ts';
import { scriptFailure } from '../links/script-failure.ts';
import type { DraftedResult } from '../rows/results.ts';

const NOTHING = (): void => undefined;

/** Gives the application the rows of the steps that its request has run, and returns their results or throws their error. */
export function deliver(
  run: RunRequest,
  steps: readonly RecordedStep[],
): readonly StatementResult[] {
  const isScript = run.kind === 'script';
  const results: StatementResult[] = [];
  const take = run.rows?.();
  for (const [at, step] of steps.entries()) {
    const { failure } = step.first;
    // A script shows nothing but its error.
    if (isScript) step.shown.rowsAffected = undefined;
    if (failure !== undefined) {
      const statementIndex = run.kind === 'statement' ? undefined : at;
      const error = failureError({ ...failure, statementIndex, results, inTransaction: true });
      const ran = steps.slice(0, at).map(({ sql }) => sql);
      throw isScript
        ? scriptFailure(error, { ran, wasInTransaction: true, isInTransaction: true })
        : error;
    }
    step.rowsRead = run.rowsRead;
    if (take !== undefined)
      deliverRows(run, step, (columns, rows) => take(at, columns, rows, NOTHING));
    results.push(resultOf(step));
  }
  return results;
}

/** Throws INTEGER_RANGE, after which the transaction goes on. */
function deliverRows(
  { integers }: RunRequest,
  step: RecordedStep,
  take: (columns: readonly string[], rows: Value[][]) => void,
): void {
  const reader = new ExtensionRowsReader(integers);
  try {
    for (const batch of step.first.rows) {
      const rows = reader.batch(batch);
      take(reader.columns ?? [], rows);
    }
  } catch (error) {
    // The error shows a value that the application has not read.
    step.rowsRead = undefined;
    const hasChanged = error instanceof QuorateError && step.first.result.rowsAffected > 0;
    throw hasChanged ? withOutcome(error, 'unknown') : error;
  }
}

function resultOf(step: RecordedStep): StatementResult | DraftedResult {
  const { result } = step.first;
  return result.rowsAffected === 0 ? { ...result, lastInsertRowid: 0n } : new ChangeResult(step);
}

/** The result of a step that has changed rows. Its row id counts as seen only if somebody reads it. */
class ChangeResult implements DraftedResult {
  readonly rowsAffected: number;
  readonly columns: readonly string[];
  readonly columnTypes: readonly string[];
  readonly counters: StatementResult['counters'];
  readonly isRowidHidden: boolean;
  readonly #step: RecordedStep;

  constructor(step: RecordedStep) {
    const { result, isRowidHidden } = step.first;
    this.rowsAffected = result.rowsAffected;
    this.columns = result.columns;
    this.columnTypes = result.columnTypes;
    this.counters = result.counters;
    this.isRowidHidden = isRowidHidden;
    this.#step = step;
  }

  get lastInsertRowid(): bigint {
    const rowid = this.#step.readRowid();
    // To a caller, 0 says that no row was inserted, and NO_ROWID that the id is not known.
    return rowid === NO_ROWID ? 0n : (rowid ?? NO_ROWID);
  }
}
