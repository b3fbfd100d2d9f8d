import { find, findOutside, isAt, nameAt, partsOf, type Word } from './words.ts';

/**
 * What a statement says that it does to one table or other object. Names are folded (`foldCase`), except for `written`:
 * the spelling of the name that the statement replaces.
 */
export type Change =
  | To<'create-table'>
  /** CREATE INDEX or CREATE TRIGGER. */
  | To<'create-object', { object: 'index' | 'unique index' | 'trigger'; name: string }>
  | { readonly kind: 'drop-object'; readonly name: string }
  | To<'drop-table'>
  | To<'drop-column', { column: string }>
  | To<'rename-column', { column: string; written: string; to: string }>
  | { readonly kind: 'create-view'; readonly name: string }
  | To<'rename-table', { schema: string; written: string; to: string }>
  | To<'add-column', { column: string }>
  /** ADD [CONSTRAINT name] CHECK (…) */
  | To<'add-constraint'>
  | To<'drop-constraint'>
  /** ALTER COLUMN … SET NOT NULL or DROP NOT NULL */
  | To<'set-not-null', { column: string }>
  | To<'drop-not-null', { column: string }>
  | To<'insert'>
  | To<'delete', { where: boolean }>
  /** UPDATE. `overwritten` lists the columns that it sets to a constant, and so to the same value in every row. */
  | To<'update', { where: boolean; overwritten: readonly string[] }>
  | { readonly kind: 'other' };

type To<K extends string, More = unknown> = {
  readonly kind: K;
  readonly table: string;
} & Readonly<More>;

export type ChangeOf<K extends Change['kind']> = Extract<Change, { readonly kind: K }>;

const ENDS_OF_SET = 'where from returning'.split(' ');
const OTHER: Change = { kind: 'other' };

/** Reads one statement, without checking its syntax. Returns 'other' for unknown statements, and never throws. */
export function changeOf(words: readonly Word[]): Change {
  if (isAt(words, 0, 'create')) return creation(words);
  if (isAt(words, 0, 'drop', 'table')) return { kind: 'drop-table', table: nameAt(words, 2).name };
  if (isAt(words, 0, 'drop', 'index') || isAt(words, 0, 'drop', 'trigger')) {
    return { kind: 'drop-object', name: nameAt(words, 2).name };
  }
  if (isAt(words, 0, 'alter', 'table')) return alteration(words);
  const verbs = ['delete', 'update', 'insert', 'replace'];
  const start = isAt(words, 0, 'with') ? findOutside(words, verbs) : 0;
  if (isAt(words, start, 'delete')) {
    const { name, end } = nameAt(words, start + 2);
    return { kind: 'delete', table: name, where: findOutside(words, ['where'], end) >= 0 };
  }
  if (isAt(words, start, 'insert') || isAt(words, start, 'replace')) {
    return { kind: 'insert', table: nameAt(words, find(words, ['into'], start) + 1).name };
  }
  return isAt(words, start, 'update') ? update(words, start + 1) : OTHER;
}

function update(words: readonly Word[], at: number): Change {
  const { name, end } = nameAt(words, isAt(words, at, 'or') ? at + 2 : at);
  const where = findOutside(words, ['where'], end) >= 0;
  const set = findOutside(words, ['set'], end);
  const last = findOutside(words, ENDS_OF_SET, end);
  const assignments = set < 0 ? [] : partsOf(words.slice(set + 1, last < 0 ? undefined : last));
  // Find assignments `column = constant`. The form `(a, b) = …` is ignored, as its values come from a query.
  const constant = assignments.filter((part) => isAt(part, 1, '=') && isConstant(part.slice(2)));
  return { kind: 'update', table: name, where, overwritten: constant.map(([{ text }]) => text) };
}

const LITERALS = new Set(['null', 'true', 'false', 'select', 'where', 'not', 'and', 'or']);

/** Whether an expression uses no column: functions, literals, and queries without a table. */
function isConstant(expression: readonly Word[]): boolean {
  return expression.every(
    ({ kind, text, doubleQuoted }, at) =>
      (kind !== 'word' && kind !== 'quoted') ||
      (doubleQuoted && !/^\w+$/.test(text)) ||
      (kind === 'word' && (LITERALS.has(text) || isAt(expression, at + 1, '('))),
  );
}

function creation(words: readonly Word[]): Change {
  const unique = isAt(words, 1, 'unique', 'index');
  if (unique || isAt(words, 1, 'index')) {
    const { name, end } = nameAt(words, unique ? 3 : 2);
    const { name: table } = nameAt(words, find(words, ['on'], end) + 1);
    const object = unique ? 'unique index' : 'index';
    return { kind: 'create-object', object, name, table };
  }
  if (isAt(words, 1, 'trigger')) {
    const { name, end } = nameAt(words, 2);
    const { name: table } = nameAt(words, find(words, ['on'], end) + 1);
    return { kind: 'create-object', object: 'trigger', name, table };
  }
  const at = ['virtual', 'temp', 'temporary'].some((word) => isAt(words, 1, word)) ? 2 : 1;
  const { name } = nameAt(words, at + 1);
  if (isAt(words, at, 'view')) return { kind: 'create-view', name };
  if (!isAt(words, at, 'table')) return OTHER;
  return { kind: 'create-table', table: name };
}

/** Whether a statement is libSQL's ALTER TABLE … ALTER COLUMN … TO, which SQLite rejects as a syntax error. */
export function isLibsqlAlterColumn(words: readonly Word[]): boolean {
  const { end } = nameAt(words, 2);
  const column = isAt(words, end + 1, 'column') ? end + 2 : end + 1;
  return (
    isAt(words, 0, 'alter', 'table') && isAt(words, end, 'alter') && isAt(words, column + 1, 'to')
  );
}

/** https://www.sqlite.org/lang_altertable.html */
function alteration(words: readonly Word[]): Change {
  const { name: table, schema, written, end } = nameAt(words, 2);
  if (isAt(words, end, 'rename', 'to')) {
    return { kind: 'rename-table', table, schema, written, to: nameAt(words, end + 2).name };
  }
  if (isAt(words, end, 'add', 'check') || isAt(words, end, 'add', 'constraint')) {
    return { kind: 'add-constraint', table };
  }
  if (isAt(words, end, 'drop', 'constraint')) return { kind: 'drop-constraint', table };
  const named = nameAt(words, isAt(words, end + 1, 'column') ? end + 2 : end + 1);
  const { name: column, end: next } = named;
  if (isAt(words, end, 'rename')) {
    const to = nameAt(words, next + 1).name;
    return { kind: 'rename-column', table, column, written: named.written, to };
  }
  if (isAt(words, end, 'drop')) return { kind: 'drop-column', table, column };
  if (isAt(words, end, 'add')) return { kind: 'add-column', table, column };
  if (!isAt(words, end, 'alter') || !isAt(words, next + 1, 'not', 'null')) return OTHER;
  return { kind: isAt(words, next, 'set') ? 'set-not-null' : 'drop-not-null', table, column };
}
