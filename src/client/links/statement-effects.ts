import { QuorateError } from '../../common/base/index.ts';
import {
  firstKeyword,
  piecesOf,
  splitStatements,
  statementStart,
  surelyReadOnly,
  TRANSACTION_CONTROL,
} from '../../common/sql/index.ts';
import type { DatabaseRequest, Run } from './link.ts';

/* Predicts from SQL text what a statement does. Unclear statements count as writes that change connection state. */

type Texts = Pick<DatabaseRequest, 'kind' | 'mode' | 'statements'>;

/** Whether a request may change data. Returns true in case of doubt. */
export function mayWrite({ kind, mode, statements }: Texts): boolean {
  if (kind === 'statement') return !surelyReadOnly(statements[0].sql);
  return kind !== 'dry-run' && mode !== 'read';
}

/** Throws SQLITE_READONLY unless a request surely changes nothing. For servers that do not enforce read-only mode. */
export function refuseWrites({ kind, statements: [{ sql }] }: Texts): void {
  const reads = surelyReadOnly(sql) || TRANSACTION_CONTROL.has(firstKeyword(sql));
  if (kind === 'statement' && reads) return;
  throw new QuorateError('SQLITE_READONLY', 'a read-only transaction cannot write');
}

/** Whether a request is a single statement that only reads, so that abandoning it cannot leave changes behind. */
export function isRead({ kind, statements: [{ sql }] }: Texts): boolean {
  return kind === 'statement' && surelyReadOnly(sql);
}

export type TransactionEnd = 'commit' | 'rollback';

/** Whether a request commits or rolls back its transaction; undefined = neither. Doing both counts as a commit. */
export function transactionEnd({ kind, statements }: Texts): TransactionEnd | undefined {
  // The only request of kind 'schema' inside a transaction is the one that commits a migration.
  if (kind === 'schema') return 'commit';
  let end: TransactionEnd | undefined;
  for (const { sql } of statements) {
    for (const text of kind === 'script' ? splitStatements(sql) : [sql]) {
      end = end === 'commit' ? end : (endOf(text) ?? end);
    }
  }
  return end;
}

/** Whether a request may leave a transaction open that was not open before. */
export function mayBegin({ kind, statements }: Texts): boolean {
  return kind === 'statement' ? begins(statements[0].sql) : kind === 'script';
}

function begins(sql: string): boolean {
  const keyword = firstKeyword(sql);
  return keyword === 'BEGIN' || keyword === 'SAVEPOINT';
}

const ROLLBACK: ReadonlySet<string> = new Set(['rollback', 'transaction', ';']);

function endOf(sql: string): TransactionEnd | undefined {
  const keyword = firstKeyword(sql);
  if (keyword === 'COMMIT' || keyword === 'END') return 'commit';
  if (keyword !== 'ROLLBACK') return undefined;
  // ROLLBACK [TRANSACTION] TO only returns to a savepoint, and leaves the transaction open.
  return wordsOf(sql).find((word) => !ROLLBACK.has(word)) === 'to' ? undefined : 'rollback';
}

const DEFERRED = /^begin(?:\s+deferred)?(?:\s+transaction)?[\s;]*$/i;

/** Whether running this request may make its transaction acquire the database's write lock. */
export function mayTakeTurn({ write, statements }: Pick<Run, 'write' | 'statements'>): boolean {
  if (!write) return false;
  return statements.some(({ sql }) => {
    const keyword = firstKeyword(sql);
    if (keyword === 'BEGIN') return !DEFERRED.test(sql.slice(statementStart(sql)));
    return keyword !== 'SELECT' && keyword !== 'SAVEPOINT';
  });
}

/** Pragmas that change how later statements on the same connection behave, with their defaults in C dqlite. */
const SETTINGS: ReadonlyMap<string, boolean> = new Map([
  ['foreign_keys', true],
  ['recursive_triggers', false],
  ['ignore_check_constraints', false],
  ['case_sensitive_like', false],
  ['defer_foreign_keys', false],
  ['query_only', false],
  ['legacy_alter_table', false],
  ['reverse_unordered_selects', false],
]);
const ON: ReadonlySet<string> = new Set(['1', 'on', 'true', 'yes']);
/** A quick filter: SQL without any of these words cannot concern connection state, and need not be tokenised. */
const SUSPECT = /pragma|attach|detach|temp|last_insert_rowid|changes/i;
const COUNTERS: ReadonlySet<string> = new Set(['last_insert_rowid', 'changes', 'total_changes']);

/** Returns the tokens of the SQL in lower case, without whitespace and comments. */
function wordsOf(sql: string): string[] {
  return Array.from(piecesOf(sql), ({ text }) => text.toLowerCase());
}

/** Whether a statement may leave state on its connection: a pragma, an attached database or a temporary object. */
export function leavesState(sql: string): boolean {
  const keyword = firstKeyword(sql);
  if (keyword === 'PRAGMA' || keyword === 'ATTACH' || keyword === 'DETACH') return true;
  return keyword === 'CREATE' && /\btemp/i.test(sql);
}

/**
 * Checks a statement for a pooled connection. Throws SESSION_STATE if it sets or reads connection state, which is not
 * kept between API calls. Throws TRANSACTION_OPEN for BEGIN, since other callers' writes would join the transaction.
 */
export function checkLone(sql: string): void {
  if (begins(sql)) {
    throw new QuorateError(
      'TRANSACTION_OPEN',
      'the text would leave a transaction open, and was not run: use transaction(), or end it in the same text',
      { outcome: 'rolled-back' },
    );
  }
  if (!concernsConnection(sql)) return;
  throw new QuorateError(
    'SESSION_STATE',
    'the statement needs or changes the state of its connection, which ends with the call: run it in one script with the statements that need it, or on a connection that you hold (db.connection())',
    { outcome: 'rolled-back' },
  );
}

/** Whether a statement sets connection state, such as a pragma, or reads it, such as last_insert_rowid(). */
export function concernsConnection(sql: string): boolean {
  if (!SUSPECT.test(sql)) return false;
  const words = wordsOf(sql);
  if (words[0] !== 'pragma') return leavesState(sql) || asksForCounters(words);
  const at = words[2] === '.' ? 3 : 1;
  const usual = SETTINGS.get(words[at] ?? '');
  const value = words[at + 2]?.replace(/\W/g, '');
  return usual !== undefined && value !== undefined && ON.has(value) !== usual;
}

function asksForCounters(words: readonly string[]): boolean {
  const end = words.indexOf('returning');
  const asked = end < 0 ? words : words.slice(0, end);
  return asked.some((word, at) => COUNTERS.has(word) && asked[at + 1] === '(');
}
