import { QuorateError, SQLITE } from '../../../common/base/index.ts';
import { findOutside, piecesOf, statementStart, wordsOf } from '../../../common/sql/index.ts';
import { pragmaMakesState } from '../../engine/index.ts';

/**
 * Which connection a statement of a session outside a transaction needs (M11). All threads classify statements alike,
 * so a statement that one thread passes on is accepted by the other.
 * - `reader`: may run on a reader thread if SQLite says that it only reads;
 * - `shared`: the connection that all autocommit writes to the database share;
 * - `begin`: opens a transaction, so the session needs its own connection until the transaction ends;
 * - `end`: COMMIT, END, ROLLBACK or RELEASE;
 * - `state`: changes the connection (temporary objects, pragmas, ATTACH), so the session needs its own for good.
 */
export type Placement = 'reader' | 'shared' | 'begin' | 'end' | 'state';

/** Pragmas that act even without an argument. */
const ACTING_PRAGMAS = new Set([
  'incremental_vacuum',
  'optimize',
  'shrink_memory',
  'delete_database',
  'data_version',
]);

/** Pragmas whose setting is stored in the database, not in the connection. */
const STORED_PRAGMAS = new Set([
  'user_version',
  'application_id',
  'auto_vacuum',
  'incremental_vacuum',
  'optimize',
]);

export const COUNTERS = /\b(?:last_insert_rowid|changes|total_changes)\s*\(/i;

const LONGEST_HEAD = 8;

/** What the text of a statement suggests about it. */
export interface Guess {
  readonly placement: Placement;
  /** True if the statement starts with INSERT, UPDATE, DELETE, REPLACE or WITH. Only such writes set `changes()`. */
  readonly isDml: boolean;
  /** INSERT or REPLACE. Only these set the last row id. */
  readonly isInsert: boolean;
  /**
   * True for statements that rewrite or order existing data, such as CREATE INDEX and VACUUM. Their time is
   * proportional to the size of the database.
   */
  readonly isMaintenance: boolean;
  /** COMMIT or END. */
  readonly isCommit: boolean;
  /** ROLLBACK of the whole transaction, not ROLLBACK TO. */
  readonly isRollback: boolean;
  /** Set if the SQL is nothing but a BEGIN, COMMIT or ROLLBACK, and says which; undefined for any other SQL. */
  readonly control: 'begin' | 'begin immediate' | 'commit' | 'rollback' | undefined;
  /** Name of a pragma of the main database or of the connection, in lower case; undefined for all other statements. */
  readonly pragma: string | undefined;
}

const BEGIN = /^\s*begin(?:\s+deferred)?(?:\s+transaction)?[\s;]*$/i;
const BEGIN_IMMEDIATE = /^\s*begin\s+(?:immediate|exclusive)(?:\s+transaction)?[\s;]*$/i;
const END = /^\s*(?:commit|end|rollback)(?:\s+transaction)?[\s;]*$/i;

function controlOf(sql: string): Guess['control'] {
  if (BEGIN.test(sql)) return 'begin';
  if (BEGIN_IMMEDIATE.test(sql)) return 'begin immediate';
  if (!END.test(sql)) return undefined;
  return /^\s*rollback/i.test(sql) ? 'rollback' : 'commit';
}

const DML = new Set(['insert', 'update', 'delete', 'replace', 'with']);

const MAINTENANCE = new Set(['vacuum', 'reindex', 'analyze', 'alter', 'drop']);

/** Caches the results of `guess` by SQL text, since programs repeat a few texts. The cache is cleared when full. */
const guesses = new Map<string, Guess>();
const GUESSES_MAX = 1024;
/** Guesses for SQL longer than this are not cached. */
export const GUESSED_LENGTH_MAX = 2048;

/** Classifies a statement by its first words. If that is wrong, it is rerouted or refused, but no data is damaged. */
export function guess(sql: string): Guess {
  const known = guesses.get(sql);
  if (known !== undefined) return known;
  const head = firstTokens(sql, LONGEST_HEAD);
  const [first, second, third, fourth] = head;
  const pragma = third === '.' ? (second === 'temp' ? undefined : fourth) : second;
  const made = {
    placement: decide(sql, head),
    isDml: first !== undefined && DML.has(first),
    isInsert: first === 'insert' || first === 'replace',
    isMaintenance: MAINTENANCE.has(first ?? '') || (first === 'create' && head.includes('index')),
    isCommit: first === 'commit' || first === 'end',
    isRollback: first === 'rollback' && !head.includes('to'),
    control: controlOf(sql),
    pragma: first === 'pragma' ? pragma : undefined,
  };
  if (sql.length <= GUESSED_LENGTH_MAX) {
    if (guesses.size >= GUESSES_MAX) guesses.clear();
    guesses.set(sql, made);
  }
  return made;
}

const SAVEPOINT = /^\W*(?:savepoint|release|rollback\s+(?:transaction\s+)?to)\b/i;

/** Throws BATCH_TRANSACTION for a statement that begins or ends a transaction. Savepoints are allowed in a batch. */
export function checkWithinBatch(sql: string): void {
  const placement = guess(sql).placement;
  if ((placement !== 'begin' && placement !== 'end') || SAVEPOINT.test(sql)) return;
  throw new QuorateError('BATCH_TRANSACTION', 'a batch is a transaction by itself', {
    rawCode: SQLITE.ERROR,
  });
}

function decide(sql: string, head: readonly string[]): Placement {
  let at = 0;
  if (head[0] === 'explain') {
    at = head[1] === 'query' && head[2] === 'plan' ? 3 : 1;
    // EXPLAIN executes nothing, but some pragmas act while they are compiled.
    if (head[at] !== 'pragma') return 'reader';
  }
  switch (head[at]) {
    case 'begin':
    case 'savepoint':
      return 'begin';
    case 'commit':
    case 'end':
    case 'rollback':
    case 'release':
      return 'end';
    case 'attach':
    case 'detach':
      return 'state';
    case 'create':
      return head.includes('temp') || head.includes('temporary') ? 'state' : 'shared';
    case 'pragma':
      return pragmaPlacement(head.slice(at + 1));
    case 'select':
    case 'values':
      return COUNTERS.test(sql) ? 'shared' : 'reader';
    case 'with':
      return COUNTERS.test(sql) || changesAfterWith(sql) ? 'shared' : 'reader';
    case undefined:
      return 'reader';
    default:
      return 'shared';
  }
}

const VERBS = ['select', 'values', 'insert', 'replace', 'update', 'delete'];

/** Whether a statement with WITH is an INSERT, UPDATE or DELETE. Long texts are not searched for that. */
function changesAfterWith(sql: string): boolean {
  if (sql.length > GUESSED_LENGTH_MAX) return false;
  const words = wordsOf(sql);
  return VERBS.indexOf(words[findOutside(words, VERBS)]?.text) > 1;
}

function pragmaPlacement(words: readonly string[]): Placement {
  const at = words[1] === '.' ? 2 : 0;
  const name = words[at] ?? '';
  const hasArgument = words.length > at + 1;
  if (STORED_PRAGMAS.has(name) && (hasArgument || ACTING_PRAGMAS.has(name))) return 'shared';
  if (hasArgument) return pragmaMakesState(name, '') ? 'state' : 'reader';
  return ACTING_PRAGMAS.has(name) ? 'state' : 'reader';
}

/**
 * Returns the first `count` tokens of the first statement in a text, in lower case, and names without quotes. This is
 * only a hint about the statement; its real effect is read from SQLite afterwards (M12).
 */
export function firstTokens(sql: string, count: number): readonly string[] {
  const found: string[] = [];
  for (const { kind, text } of piecesOf(sql.slice(statementStart(sql)))) {
    if (found.length === count || kind === 'semicolon') break;
    const isQuoted = kind === 'quoted' || kind === 'text';
    found.push((isQuoted ? text.slice(1, -1) : text).toLowerCase());
  }
  return found;
}
