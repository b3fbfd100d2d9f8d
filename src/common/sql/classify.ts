import { TextCache } from '../base/index.ts';
import { foldCase } from './names.ts';
import {
  type Pragma,
  type StatementKind,
  statementHead,
  type Target,
  type TransactionControl,
} from './statement-head.ts';
import { stopsAt, TokenCursor } from './token-cursor.ts';

/** Pragmas that only read, with or without an argument. */
const READING_PRAGMAS: ReadonlySet<string> = new Set([
  'integrity_check',
  'quick_check',
  'foreign_key_check',
  'foreign_key_list',
  'table_list',
  'table_info',
  'table_xinfo',
  'index_list',
  'index_info',
  'index_xinfo',
  'database_list',
  'collation_list',
  'function_list',
  'module_list',
  'pragma_list',
  'compile_options',
]);

/** Pragmas that only read when they have no argument. */
const READING_WITHOUT_ARGUMENT: ReadonlySet<string> = new Set([
  'user_version',
  'application_id',
  'schema_version',
  'page_count',
  'page_size',
  'freelist_count',
  'encoding',
  'auto_vacuum',
  'journal_mode',
]);

const COUNTERS: ReadonlySet<string> = new Set(['last_insert_rowid', 'changes', 'total_changes']);
const BODY_WORDS = ['returning', ...COUNTERS].join('|');
const BODY_STOPS = stopsAt(BODY_WORDS);
const BODY_WORD_OR_END = new RegExp(`${BODY_WORDS}|;`, 'i');

/** The facts that cannot be read from the first words of a statement. */
interface Body {
  readonly hasReturning: boolean;
  readonly readsCounters: boolean;
}

const PLAIN_BODY: Body = { hasReturning: false, readsCounters: false };

/**
 * What the first statement of a text is, as far as its text tells. The facts are exact for every statement that SQLite
 * compiles. What depends on the schema, such as the work of triggers, is known only to SQLite.
 */
export class Classification {
  readonly sql: string;
  readonly kind: StatementKind;
  /** Set for the statements that control transactions and savepoints, and only for them. */
  readonly control: TransactionControl | undefined;
  /** Set for PRAGMA and EXPLAIN PRAGMA. */
  readonly pragma: Pragma | undefined;
  readonly target: Target | undefined;
  /** INSERT, REPLACE, UPDATE or DELETE, with or without a WITH clause. */
  readonly isDml: boolean;
  /** Whether the statement certainly changes no data, so that it may run on any node and be retried. */
  readonly isRead: boolean;
  #body: Body | undefined;

  constructor(sql: string) {
    const { kind, control, pragma, target } = statementHead(sql);
    this.sql = sql;
    this.kind = kind;
    this.control = control;
    this.pragma = pragma;
    this.target = target;
    this.isDml = kind === 'insert' || kind === 'update' || kind === 'delete';
    this.isRead =
      kind === 'select' || kind === 'explain' || (pragma !== undefined && reads(pragma));
  }

  /** Whether this is an INSERT, UPDATE or DELETE with a RETURNING clause. */
  hasReturning(): boolean {
    return this.isDml && this.#scanned().hasReturning;
  }

  /**
   * Whether the statement calls last_insert_rowid(), changes() or total_changes() to learn about earlier statements.
   * Calls in RETURNING do not count, nor do those in a view or trigger that is being defined.
   */
  readsCounters(): boolean {
    const mayCall = this.isDml || this.kind === 'select' || this.target?.type === 'table';
    return mayCall && this.#scanned().readsCounters;
  }

  #scanned(): Body {
    this.#body ??= bodyOf(this.sql);
    return this.#body;
  }
}

function reads({ name, value }: Pragma): boolean {
  return READING_PRAGMAS.has(name) || (value === undefined && READING_WITHOUT_ARGUMENT.has(name));
}

function bodyOf(sql: string): Body {
  // One search settles most texts. It stops at a semicolon, because the text may be the rest of a long script.
  const first = sql.search(BODY_WORD_OR_END);
  if (first < 0 || first === sql.trimEnd().length - 1) return PLAIN_BODY;
  const cursor = new TokenCursor(sql);
  let readsCounters = false;
  while (!cursor.isAtEnd() && cursor.word !== 'returning') {
    if (cursor.isAtName() && COUNTERS.has(foldCase(cursor.value() ?? ''))) {
      cursor.next();
      readsCounters ||= takesNoArguments(cursor);
    } else cursor.skipTo(BODY_STOPS);
  }
  return { hasReturning: cursor.word === 'returning', readsCounters };
}

/** Tells the call `changes()` from the table in `INSERT INTO changes(a)`. */
function takesNoArguments(cursor: TokenCursor): boolean {
  if (!cursor.take('(')) return false;
  if (!cursor.take('*') && !cursor.take('all')) cursor.take('distinct');
  return cursor.word === ')';
}

/** Longer texts are not kept in the cache of `classify`. */
export const CLASSIFIED_LENGTH_MAX = 2048;
const cache = new TextCache<Classification>();
/** The last long statement that began with WITH. Finding its kind takes a pass over the whole clause. */
let lastLong: WeakRef<Classification> | undefined;

/**
 * Classifies the first statement of a text. Only its first words are read, and a WITH clause is skipped. The rest is
 * searched when `hasReturning` or `readsCounters` is first called. Never throws.
 */
export function classify(sql: string): Classification {
  if (sql.length > CLASSIFIED_LENGTH_MAX) return classifyLong(sql);
  let known = cache.get(sql);
  if (known === undefined) {
    // Cache a copy: a statement that was sliced from a script would keep the whole script in memory.
    known = new Classification(structuredClone(sql));
    cache.set(known.sql, known);
  }
  return known;
}

function classifyLong(sql: string): Classification {
  const last = lastLong?.deref();
  if (last?.sql === sql) return last;
  const made = new Classification(sql);
  if (new TokenCursor(sql).word === 'with') lastLong = new WeakRef(made);
  return made;
}

/** Whether SQLite takes the argument of a pragma as true. Every other argument means false. */
export function isOn(value: string): boolean {
  const digits = /^(?:0x[\da-f]+|\d+)/i.exec(value)?.[0];
  if (digits === undefined) return /^(?:on|yes|true)$/i.test(value);
  // SQLite reads a number that does not fit into 31 bits as 0.
  return Number(digits) > 0 && Number(digits) < 2 ** 31;
}

/** Whether a statement is `PRAGMA data_version`, for the main database. */
export function asksDataVersion({ kind, pragma }: Classification): boolean {
  return (
    kind === 'pragma' && pragma?.name === 'data_version' && (pragma.schema ?? 'main') === 'main'
  );
}
