import { must, utf8 } from '../../../common/base/index.ts';
import { isAt, wordsOf } from '../../../common/sql/index.ts';
import type { DoubleQuotes } from './exact-names.ts';
import type { PlainConnection } from './plain-connection.ts';

/** Set in P2 of a Delete that is part of an UPDATE. */
const IS_UPDATE = 4;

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
  const lines = listingOf(on, sql, quotes).map(([opcode, p1, p2, p3, p4, p5]) =>
    [opcode, p1, p2, p3, p5, LABELLED.has(opcode) ? '' : p4].join(' '),
  );
  return lines.map((line, i) => (isCounterName(lines, i) ? 'String8' : line));
}

/**
 * Returns the tables from which a statement may delete rows, also through a trigger or a foreign key. Unlike the authorizer,
 * the program shows what REPLACE deletes. Throws SQLite's errors.
 */
export function tablesLosingRows(on: PlainConnection, sql: string, quotes: DoubleQuotes): string[] {
  return listingOf(on, sql, quotes).flatMap(([opcode, , flags, , table]) => {
    const deletes = opcode === 'Clear' || (opcode === 'Delete' && !(Number(flags) & IS_UPDATE));
    return deletes && table !== '' ? table : [];
  });
}

/** Returns the opcode and the operands P1 to P5 of each instruction. */
function listingOf(on: PlainConnection, sql: string, quotes: DoubleQuotes): string[][] {
  const listing = must(on.prepareAtAsIs(utf8(`explain ${withoutExplain(sql)}`), 0, quotes));
  try {
    const instructions: string[][] = [];
    while (listing.step()) instructions.push([1, 2, 3, 4, 5, 6].map((at) => listing.text(at)));
    return instructions;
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
