import { must, utf8 } from '../../../common/base/index.ts';
import { isAt, wordsOf } from '../../../common/sql/index.ts';
import type { DoubleQuotes } from './exact-names.ts';
import type { PlainConnection } from './plain-connection.ts';

/** Columns of EXPLAIN. */
const OPCODE = 1;
const P4 = 5;
const OPERANDS = [2, 3, 4, 6];

/** Opcodes whose operand P4 is a name, a message or an address, and so differs between equivalent programs. */
const LABELLED: ReadonlySet<string> = new Set(
  (
    'Init Trace Explain Transaction TableLock Halt HaltIfNull TypeCheck Insert IdxInsert Delete IdxDelete Clear ' +
    'VBegin VOpen VUpdate VCheck'
  ).split(' '),
);

const COUNTER_LOOKUP = ['OpenRead', 'String8', 'Null', 'Rewind', 'Column', 'Ne'];

/**
 * Returns the program that SQLite compiles for a statement, one line per instruction, without the names of tables and
 * columns. Two statements with the same program do the same. Throws SQLite's errors.
 */
export function bytecodeOf(on: PlainConnection, sql: string, quotes: DoubleQuotes): string[] {
  const text = utf8(`explain ${withoutExplain(sql)}`);
  const listing = must(on.prepareAtAsIs(text, 0, quotes));
  try {
    const lines: string[] = [];
    while (listing.step()) {
      const opcode = listing.text(OPCODE);
      const operands = OPERANDS.map((column) => listing.text(column));
      lines.push([opcode, ...operands, LABELLED.has(opcode) ? '' : listing.text(P4)].join(' '));
    }
    return lines.map((line, i) => (isCounterName(lines, i) ? 'String8' : line));
  } finally {
    listing.release();
  }
}

/** Whether an instruction loads the name under which an INSERT seeks its table's counter in `sqlite_sequence`. */
function isCounterName(lines: readonly string[], at: number): boolean {
  return COUNTER_LOOKUP.every((opcode, i) => lines[at - 1 + i]?.startsWith(`${opcode} `));
}

/** Whether a CREATE or DROP statement has anything to do. With IF [NOT] EXISTS it may not. */
export function changesSchema(on: PlainConnection, sql: string, quotes: DoubleQuotes): boolean {
  return bytecodeOf(on, sql, quotes).some((line) => line.startsWith('SetCookie '));
}

/** Returns a statement from its first keyword on, without EXPLAIN or EXPLAIN QUERY PLAN. */
function withoutExplain(sql: string): string {
  const words = wordsOf(sql);
  const explains = isAt(words, 0, 'explain') ? 1 : 0;
  const first = words[isAt(words, 0, 'explain', 'query', 'plan') ? 3 : explains];
  return sql.slice(first?.start);
}
