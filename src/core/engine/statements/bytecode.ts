import { must, utf8 } from '../../../common/base/index.ts';
import { isAt, wordsOf } from '../../../common/sql/index.ts';
import type { DoubleQuotes } from './exact-names.ts';
import type { PlainConnection } from './plain-connection.ts';
import type { Statement } from './statement.ts';

/*
 * SQLite does not promise stable opcodes, and checks against data loss depend on them. So only this file reads bytecode
 * and names opcodes. Review it after each upgrade of SQLite.
 */

/** The columns of EXPLAIN's result. */
const COLUMN = { opcode: 1, p1: 2, p2: 3, p3: 4, p4: 5, p5: 6 } as const;

/** SQLite's numbers for two of the conflict modes. */
const CONFLICT = { rollback: 1, fail: 3 } as const;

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

/** Opcodes that indicate a loop or scan, whose run time can grow with the size of the database. */
const LOOPS: ReadonlySet<string> = new Set(
  (
    'Next Prev SorterNext SorterSort Sort Rewind Last VNext VFilter VOpen RowSetRead RowSetTest Clear Destroy Count ' +
    'IntegrityCk DecrJumpZero IfPos Yield InitCoroutine Gosub'
  ).split(' '),
);
/** Opcodes with a lasting effect on the connection or its schema. */
const LASTING: ReadonlySet<string> = new Set(
  'AutoCommit Savepoint Vacuum ParseSchema CreateBtree SetCookie LoadAnalysis'.split(' '),
);

/** The usual functions of defaults and checks. Their results are short, and they read their arguments at most once. */
const QUICK_FUNCTIONS: ReadonlySet<string> = new Set(
  (
    'abs changes current_date current_time current_timestamp date datetime julianday last_insert_rowid length random ' +
    'round time total_changes typeof unixepoch'
  ).split(' '),
);

/** What a statement, or a trigger that it fires, may do. */
export interface ProgramEffects {
  hasLoop: boolean;
  /** Whether a single call may make a long value out of nothing or take long, as zeroblob() and REGEXP can. */
  hasCostlyOperation: boolean;
  changesConnection: boolean;
  defersForeignKey: boolean;
  writesVirtualTable: boolean;
  /** The conflict mode ROLLBACK, which ends the transaction. */
  rollsBackOnConflict: boolean;
  /** The conflict mode FAIL, which keeps the statement's earlier changes. */
  keepsChangesOnConflict: boolean;
}

/** A connection that compiles statements with the names that its caller knows. */
interface CallerConnection {
  prepare(sql: string, quotes: DoubleQuotes): Statement | undefined;
}

/** Returns what a caller's statement may do, without running it. Throws SQLite's errors. */
export function effectsOf(on: CallerConnection, sql: string, quotes: DoubleQuotes): ProgramEffects {
  const effects: ProgramEffects = {
    hasLoop: false,
    hasCostlyOperation: false,
    changesConnection: false,
    defersForeignKey: false,
    writesVirtualTable: false,
    rollsBackOnConflict: false,
    keepsChangesOnConflict: false,
  };
  readProgram(on.prepare(`EXPLAIN ${sql}`, quotes), (opcode, row) => {
    const conflict = conflictModeOf(opcode, row);
    effects.hasLoop ||= LOOPS.has(opcode);
    effects.hasCostlyOperation ||= isCostly(opcode, row);
    effects.changesConnection ||= LASTING.has(opcode);
    effects.defersForeignKey ||= opcode === 'FkCounter' && row.double(COLUMN.p1) !== 0;
    effects.writesVirtualTable ||= opcode === 'VUpdate';
    effects.rollsBackOnConflict ||= conflict === CONFLICT.rollback;
    effects.keepsChangesOnConflict ||= conflict === CONFLICT.fail;
  });
  return effects;
}

function isCostly(opcode: string, row: Statement): boolean {
  if (opcode !== 'Function' && opcode !== 'PureFunc') return false;
  // The operand is a name and the number of arguments, such as `regexp(2)`.
  const [name] = row.text(COLUMN.p4).split('(');
  return !QUICK_FUNCTIONS.has(name);
}

function conflictModeOf(opcode: string, row: Statement): number | undefined {
  if (opcode.startsWith('Halt')) return row.double(COLUMN.p2);
  // A virtual table resolves conflicts itself, so the mode is an operand of VUpdate.
  return opcode === 'VUpdate' ? row.double(COLUMN.p5) : undefined;
}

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
 * Returns a statement's program without what differs after any rename of a column: the schema's version, and the
 * operands after P3, which quote names. Throws SQLite's errors.
 */
export function bytecodeOutlineOf(on: PlainConnection, sql: string): string[] {
  return instructionsOf(on.prepareAsIs(`explain ${sql}`)).map(([opcode, p1, p2, p3]) =>
    opcode === 'Transaction' ? opcode : [opcode, p1, p2, p3].join(' '),
  );
}

/** Whether a statement rewrites the main database, unlike VACUUM INTO or that of another schema. Throws SQLite's errors. */
export function vacuumsMain(on: PlainConnection, sql: string): boolean {
  return listingOf(on, sql, 'names-and-texts').some(
    ([opcode, schema, into]) => opcode === 'Vacuum' && Number(schema) === 0 && Number(into) === 0,
  );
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

function listingOf(on: PlainConnection, sql: string, quotes: DoubleQuotes): string[][] {
  return instructionsOf(must(on.prepareAtAsIs(utf8(`explain ${withoutExplain(sql)}`), 0, quotes)));
}

/** Returns the opcode and the operands P1 to P5 of each instruction. */
function instructionsOf(explain: Statement | undefined): string[][] {
  const operands = [COLUMN.p1, COLUMN.p2, COLUMN.p3, COLUMN.p4, COLUMN.p5];
  const instructions: string[][] = [];
  readProgram(explain, (opcode, row) => {
    instructions.push([opcode, ...operands.map((column) => row.text(column))]);
  });
  return instructions;
}

/**
 * Visits each instruction of a compiled EXPLAIN, and releases it. `visit` fetches only the operands that it needs, since
 * a write with values in its SQL is examined each time.
 */
function readProgram(
  explain: Statement | undefined,
  visit: (opcode: string, row: Statement) => void,
): void {
  try {
    while (explain?.step()) visit(explain.text(COLUMN.opcode), explain);
  } finally {
    explain?.release();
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
