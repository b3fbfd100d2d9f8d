import type { Executor, PlainRow, Transaction as QuorateTransaction } from '../../client/public.ts';
import { translated } from './errors.ts';
import { optionsFor, Result } from './results.ts';
import { type Statement, toStatement } from './statements.ts';
import type { InArgs, IntMode, ResultSet, Transaction } from './types.ts';

/** Runs one statement. `index` is its position in a batch. */
export async function executeOn(
  executor: Executor<PlainRow>,
  { sql, args }: Statement,
  intMode: IntMode,
  index?: number,
): Promise<ResultSet> {
  const result = await translated(executor.execute(sql, args, optionsFor(intMode)), index);
  return new Result(result, intMode);
}

export function libsqlTransaction(
  begun: QuorateTransaction<PlainRow>,
  intMode: IntMode,
): Transaction {
  return {
    get closed() {
      return begun.closed;
    },
    execute: async (statement, args?: InArgs) =>
      executeOn(begun, toStatement(statement, args), intMode),
    async batch(statements) {
      const results: ResultSet[] = [];
      for (const [index, statement] of statements.entries()) {
        results.push(await executeOn(begun, toStatement(statement), intMode, index));
      }
      return results;
    },
    executeMultiple: (sql) => translated(begun.executeMultiple(sql)),
    rollback: () => translated(begun.rollback()),
    commit: () => translated(begun.commit()),
    close: () => begun.close(),
  };
}
