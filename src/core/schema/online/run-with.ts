import type { Value } from '../../../common/base/index.ts';
import type { Statement } from '../../engine/index.ts';

/** Runs a statement that a batch uses many times. Returns whether it has a result. */
export function runWith(statement: Statement, values: readonly Value[]): boolean {
  for (const [i, value] of values.entries()) statement.bind(i + 1, value);
  try {
    return statement.step();
  } finally {
    statement.reset();
  }
}
