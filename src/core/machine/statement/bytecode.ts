import type { Connection, DoubleQuotes } from '../../engine/index.ts';
import { attempt } from './failure.ts';

/** SQLite's numbers for the conflict modes that end the transaction, and that keep a statement's earlier changes. */
const CONFLICT_MODES = new Map<number, Operation['conflict']>([
  [1, 'rollback'],
  [3, 'fail'],
]);

/** One operation of a compiled statement, or of a trigger that it fires. */
export interface Operation {
  readonly name: string;
  /** The operation's first operand, P1. */
  readonly operand: number;
  /** Set if the operation can end the statement with the conflict mode ROLLBACK or FAIL. */
  readonly conflict: 'rollback' | 'fail' | undefined;
}

/** Asks SQLite, with EXPLAIN, which operations a statement consists of. Throws SQLite's errors. */
export function operationsOf(
  connection: Connection,
  sql: string,
  quotes: DoubleQuotes,
): Operation[] {
  const program = connection.prepare(`EXPLAIN ${sql}`, quotes);
  const operations: Operation[] = [];
  try {
    while (program?.step()) {
      const name = program.text(1);
      // A virtual table resolves conflicts itself, so the mode is an operand of VUpdate.
      const column = name.startsWith('Halt') ? 3 : name === 'VUpdate' ? 6 : undefined;
      const mode = column === undefined ? 0 : program.double(column);
      operations.push({ name, operand: program.double(2), conflict: CONFLICT_MODES.get(mode) });
    }
  } finally {
    program?.release();
  }
  return operations;
}

/** Whether a write, or one of its triggers, has the conflict mode FAIL, which keeps earlier changes. True if unknown. */
export function mayKeepChanges(connection: Connection, sql: string, quotes: DoubleQuotes): boolean {
  const operations = attempt(() => operationsOf(connection, sql, quotes));
  return operations?.some(({ conflict }) => conflict === 'fail') ?? true;
}
