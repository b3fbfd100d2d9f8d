import { stopsAt, TokenCursor } from './token-cursor.ts';

/* Parses the first words of a statement by SQLite's grammar (sqlite.org/lang.html). Names are in lower case. */

/**
 * What a statement is. A WITH clause does not count. VALUES is a 'select', REPLACE an 'insert' and END a 'commit'.
 * A text without a statement is 'empty', and one that begins like no statement of SQLite is 'invalid'.
 */
export type StatementKind =
  | 'select'
  | 'insert'
  | 'update'
  | 'delete'
  | 'begin'
  | 'commit'
  | 'rollback'
  | 'savepoint'
  | 'release'
  | 'rollback to'
  | 'create'
  | 'drop'
  | 'alter'
  | 'pragma'
  | 'attach'
  | 'detach'
  | 'analyze'
  | 'reindex'
  | 'vacuum'
  | 'explain'
  | 'empty'
  | 'invalid';

/** The details of BEGIN, COMMIT, ROLLBACK, SAVEPOINT, RELEASE or ROLLBACK TO. */
export interface TransactionControl {
  /** The mode of BEGIN; undefined if the statement names none. */
  readonly mode: 'deferred' | 'immediate' | 'exclusive' | 'concurrent' | undefined;
  /**
   * The savepoint, or else the name after TRANSACTION, which SQLite ignores. It is 'readonly' for libSQL's `BEGIN
   * [TRANSACTION] READONLY`.
   */
  readonly name: string | undefined;
  /** Whether only blanks and semicolons follow in the text, so that a caller may act in place of SQLite. */
  readonly isAlone: boolean;
}

export interface QualifiedName {
  readonly schema: string | undefined;
  readonly name: string;
}

export interface Pragma extends QualifiedName {
  /** The argument without quotes, in its original case; undefined if there is none. */
  readonly value: string | undefined;
}

/** The object of CREATE, DROP or ALTER, or the table of INSERT, UPDATE or DELETE. CREATE TEMP has the schema 'temp'. */
export interface Target extends QualifiedName {
  readonly type: 'table' | 'virtual table' | 'index' | 'view' | 'trigger';
}

export interface StatementHead {
  readonly kind: StatementKind;
  readonly control?: TransactionControl | undefined;
  /** Also set under EXPLAIN, because many pragmas take effect when they are compiled. */
  readonly pragma?: Pragma | undefined;
  readonly target?: Target | undefined;
}

const PARENTHESES = stopsAt('[()]');

export function statementHead(sql: string): StatementHead {
  const cursor = new TokenCursor(sql);
  if (cursor.isAtEnd()) return { kind: 'empty' };
  if (cursor.take('explain')) {
    if (cursor.take('query')) cursor.take('plan');
    return { kind: 'explain', pragma: cursor.take('pragma') ? pragmaAt(cursor) : undefined };
  }
  if (cursor.take('with')) {
    skipCommonTables(cursor);
    return rowStatementAt(cursor) ?? { kind: 'invalid' };
  }
  return rowStatementAt(cursor) ?? otherStatementAt(cursor);
}

/** Skips `name [(columns)] AS [[NOT] MATERIALIZED] (query), …`. A name may be a keyword, such as REPLACE. */
function skipCommonTables(cursor: TokenCursor): void {
  cursor.take('recursive');
  do {
    cursor.takeName();
    skipParentheses(cursor);
    cursor.take('as');
    cursor.take('not');
    cursor.take('materialized');
    skipParentheses(cursor);
  } while (cursor.take(','));
}

function skipParentheses(cursor: TokenCursor): void {
  if (cursor.word !== '(') return;
  for (let depth = 0; !cursor.isAtEnd(); cursor.skipTo(PARENTHESES)) {
    if (cursor.word === '(') depth++;
    else if (cursor.word === ')' && --depth === 0) break;
  }
  cursor.next();
}

function rowStatementAt(cursor: TokenCursor): StatementHead | undefined {
  const { word } = cursor;
  if (word === 'select' || word === 'values') return { kind: 'select' };
  const kind = word === 'replace' ? 'insert' : word;
  if (kind !== 'insert' && kind !== 'update' && kind !== 'delete') return undefined;
  cursor.next();
  if (cursor.take('or')) cursor.next();
  // Skip the FROM of DELETE, or the INTO of INSERT.
  if (kind !== 'update') cursor.next();
  return { kind, target: { type: 'table', ...nameAt(cursor) } };
}

function otherStatementAt(cursor: TokenCursor): StatementHead {
  const { word } = cursor;
  cursor.next();
  switch (word) {
    case 'begin':
      return { kind: word, control: beginAt(cursor) };
    case 'commit':
    case 'end':
      return { kind: 'commit', control: controlAt(cursor, transactionNameAt(cursor)) };
    case 'rollback': {
      const name = transactionNameAt(cursor);
      if (!cursor.take('to')) return { kind: word, control: controlAt(cursor, name) };
      cursor.take('savepoint');
      return { kind: 'rollback to', control: savepointAt(cursor) };
    }
    case 'release':
      cursor.take('savepoint');
      return { kind: word, control: savepointAt(cursor) };
    case 'savepoint':
      return { kind: word, control: savepointAt(cursor) };
    case 'create':
    case 'drop':
    case 'alter':
      return { kind: word, target: objectAt(cursor) };
    case 'pragma':
      return { kind: word, pragma: pragmaAt(cursor) };
    case 'attach':
    case 'detach':
    case 'analyze':
    case 'reindex':
    case 'vacuum':
      return { kind: word };
    default:
      return { kind: 'invalid' };
  }
}

/** CONCURRENT is not SQLite's, but Quorate's. */
const BEGIN_MODES = ['deferred', 'immediate', 'exclusive', 'concurrent'] as const;

function beginAt(cursor: TokenCursor): TransactionControl {
  const mode = BEGIN_MODES.find((word) => cursor.take(word));
  const name = cursor.take('readonly') ? 'readonly' : transactionNameAt(cursor);
  return { mode, name, isAlone: cursor.isAtEndOfText() };
}

function transactionNameAt(cursor: TokenCursor): string | undefined {
  return cursor.take('transaction') && cursor.word !== 'to' ? cursor.takeName() : undefined;
}

function savepointAt(cursor: TokenCursor): TransactionControl {
  return controlAt(cursor, cursor.takeName());
}

function controlAt(cursor: TokenCursor, name: string | undefined): TransactionControl {
  return { mode: undefined, name, isAlone: cursor.isAtEndOfText() };
}

function objectAt(cursor: TokenCursor): Target | undefined {
  const isTemporary = cursor.take('temp') || cursor.take('temporary');
  const isVirtual = cursor.take('virtual');
  cursor.take('unique');
  const type = (['table', 'index', 'view', 'trigger'] as const).find((word) => cursor.take(word));
  if (type === undefined) return undefined;
  if (cursor.take('if')) {
    cursor.take('not');
    // ALTER TABLE has no IF EXISTS, so there `if` can be the name of the table.
    if (!cursor.take('exists')) return { type, schema: undefined, name: 'if' };
  }
  const { schema, name } = nameAt(cursor);
  return { type: isVirtual ? 'virtual table' : type, schema: isTemporary ? 'temp' : schema, name };
}

function nameAt(cursor: TokenCursor): QualifiedName {
  const first = cursor.takeName() ?? '';
  if (!cursor.take('.')) return { schema: undefined, name: first };
  return { schema: first, name: cursor.takeName() ?? '' };
}

function pragmaAt(cursor: TokenCursor): Pragma {
  const { schema, name } = nameAt(cursor);
  if (cursor.isAtEnd()) return { schema, name, value: undefined };
  if (!cursor.take('=') && !cursor.take('==')) cursor.take('(');
  cursor.take('+');
  const sign = cursor.take('-') ? '-' : '';
  return { schema, name, value: sign + (cursor.value() ?? '') };
}
