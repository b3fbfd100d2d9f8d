import { QuorateError } from '../../common/base/index.ts';
import {
  firstKeyword,
  isBlank,
  splitStatements,
  statementStart,
  surelyReadOnly,
  TRANSACTION_CONTROL,
  tokens,
} from '../../common/sql/index.ts';
import type { DatabaseRequest, Run } from './link.ts';

/* Effects of a text, as far as they are known without a server. In doubt it counts as a write that leaves state. */

type Texts = Pick<DatabaseRequest, 'kind' | 'mode' | 'statements'>;

/** False only when a request surely changes nothing. */
export function mayWrite({ kind, mode, statements }: Texts): boolean {
  if (kind === 'statement') return !surelyReadOnly(statements[0].sql);
  return kind !== 'dry-run' && mode !== 'read';
}

/** Throws SQLITE_READONLY unless a run surely changes nothing, if the server itself would allow writes. */
export function refuseWrites({ kind, statements: [{ sql }] }: Texts): void {
  const reads = surelyReadOnly(sql) || TRANSACTION_CONTROL.has(firstKeyword(sql));
  if (kind === 'statement' && reads) return;
  throw new QuorateError('SQLITE_READONLY', 'a read-only transaction cannot write');
}

/** Whether a request that was given up has changed nothing, whatever became of it. */
export function isRead({ kind, statements: [{ sql }] }: Texts): boolean {
  return kind === 'statement' && surelyReadOnly(sql);
}

export type TransactionEnd = 'commit' | 'rollback';

/** Undefined = the transaction stays open. A text with both ends counts as commit, since a part takes effect. */
export function transactionEnd({ kind, statements }: Texts): TransactionEnd | undefined {
  // The only request about the schema within a transaction is the one that completes a migration.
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
  // ROLLBACK [TRANSACTION] TO: the transaction goes on.
  return wordsOf(sql).find((word) => !ROLLBACK.has(word)) === 'to' ? undefined : 'rollback';
}

const DEFERRED = /^begin(?:\s+deferred)?(?:\s+transaction)?[\s;]*$/i;

/** A transaction in which this has run may have the turn to write. */
export function mayTakeTurn({ write, statements }: Pick<Run, 'write' | 'statements'>): boolean {
  if (!write) return false;
  return statements.some(({ sql }) => {
    const keyword = firstKeyword(sql);
    if (keyword === 'BEGIN') return !DEFERRED.test(sql.slice(statementStart(sql)));
    return keyword !== 'SELECT' && keyword !== 'SAVEPOINT';
  });
}

/** Settings that change what statements mean, with the value that C nodes give them. */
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
/** Most texts have none of these, and need no closer look. */
const SUSPECT = /pragma|attach|detach|temp|last_insert_rowid|changes/i;
const COUNTERS: ReadonlySet<string> = new Set(['last_insert_rowid', 'changes', 'total_changes']);

/** Words, names and signs in lower case, without blanks. */
function wordsOf(sql: string): string[] {
  const words = [...tokens(sql)].filter((token) => !isBlank(token));
  return words.map(({ start, end }) => sql.slice(start, end).toLowerCase());
}

/** Whether the next statement on the connection could find something there. */
export function leavesState(sql: string): boolean {
  const keyword = firstKeyword(sql);
  if (keyword === 'PRAGMA' || keyword === 'ATTACH' || keyword === 'DETACH') return true;
  return keyword === 'CREATE' && /\btemp/i.test(sql);
}

/**
 * Throws SESSION_STATE for a single statement that changes or asks for state of its connection, which ends with the
 * call. Throws TRANSACTION_OPEN if it begins a transaction, which would include writes of others.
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

/** Whether a single statement changes the meaning of later ones on its connection, or asks about earlier ones. */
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
