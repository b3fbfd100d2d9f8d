import type { PlainRow } from '../../client/public.ts';
import {
  type AdapterDatabase,
  type AdapterTransaction,
  inOwnTimeZone,
} from '../connection/index.ts';
import { translated } from './libsql-errors.ts';
import type { InArgs, IntMode, ResultSet, Transaction } from './libsql-types.ts';
import { optionsFor, Result } from './results.ts';
import { type Statement, toStatement, type ValueRules } from './statements.ts';

/** Runs one statement. `index` is its position in a batch. */
export async function executeOn(
  executor: Pick<AdapterDatabase<PlainRow>, 'execute'>,
  { sql, args, asArrays }: Statement,
  intMode: IntMode,
  index?: number,
): Promise<ResultSet> {
  const result = await translated(executor.execute(sql, args, optionsFor(intMode)), index);
  return new Result(result, intMode, asArrays);
}

/** A libSQL transaction, and what Drizzle needs for its nested transactions. */
export interface NestingTransaction extends Transaction {
  /** Runs a function in a savepoint. Savepoints of concurrent tasks run one after another. */
  savepoint<T>(run: () => Promise<T>): Promise<T>;
}

export function libsqlTransaction(
  begun: AdapterTransaction<PlainRow>,
  rules: ValueRules,
): NestingTransaction {
  const { intMode } = rules;
  const { handle } = begun;
  return {
    savepoint: (run) => handle.savepoint(run),
    get closed() {
      return handle.closed;
    },
    execute: async (statement, args?: InArgs) =>
      executeOn(begun, toStatement(rules, statement, args), intMode),
    async batch(statements) {
      const results: ResultSet[] = [];
      for (const [index, statement] of statements.entries()) {
        results.push(await executeOn(begun, toStatement(rules, statement), intMode, index));
      }
      return results;
    },
    executeMultiple: (sql) =>
      translated(begun.executeMultiple(sql, rules.driverDefaults ? inOwnTimeZone({}) : {})),
    rollback: () => translated(handle.rollback()),
    commit: () => translated(begun.commit()),
    close: () => handle.close(),
  };
}
