import type { QuorateError } from '../../common/base/index.ts';
import { classify } from '../../common/sql/index.ts';
import { PartialScriptError } from '../call-errors.ts';
import { changesData } from './statement-effects.ts';

/** How far a script had got when one of its statements failed. */
export interface ScriptProgress {
  /** The statements that had succeeded. */
  readonly ran: readonly string[];
  /** Whether a transaction was open before the script. */
  readonly wasInTransaction: boolean;
  /** Whether one is open after the failure, so that the caller can still commit it. */
  readonly isInTransaction: boolean;
}

/**
 * Turns a statement's error into that of its script, which says what stays in effect (S4). Every way of running a script
 * ends here, whether it sends the script whole or in parts.
 */
export function scriptFailure(error: QuorateError, progress: ScriptProgress): QuorateError {
  const isPartial = error.outcome !== 'unknown' && mayHaveLeftChanges(progress);
  return isPartial ? new PartialScriptError(error) : error;
}

/** Whether the script may have committed something, or has a write in the transaction that is still open. */
function mayHaveLeftChanges({ ran, wasInTransaction, isInTransaction }: ScriptProgress): boolean {
  /** The open savepoints that the script has begun, after undefined for its BEGIN. */
  const levels: (string | undefined)[] = [];
  let isInCallers = wasInTransaction;
  let hasWritten = false;
  for (const sql of ran) {
    const { kind, control } = classify(sql);
    const level =
      kind === 'release' || kind === 'rollback to' ? levels.lastIndexOf(control?.name) : 0;
    switch (kind) {
      case 'begin':
        levels.push(undefined);
        break;
      case 'savepoint':
        levels.push(control?.name);
        break;
      case 'rollback to':
        levels.length = level + 1;
        break;
      case 'rollback':
        levels.length = 0;
        isInCallers = false;
        hasWritten = false;
        break;
      case 'commit':
      case 'release':
        // Ending what the caller has begun may commit the caller's writes.
        if (levels.length === 0 || level < 0 || (kind === 'commit' && isInCallers)) return true;
        levels.length = level;
        break;
      default:
        hasWritten ||= changesData(sql);
    }
    if (hasWritten && !isInCallers && levels.length === 0) return true;
  }
  return hasWritten && isInTransaction;
}
