import { isAt, wordsOf } from './words.ts';

const NOW =
  "pass the time as a parameter, or replace now() with (strftime('%Y-%m-%dT%H:%M:%fZ')), which is an ISO string in UTC";
const INTERVAL =
  "pass the time as a parameter, or replace now() - interval '1 day' with (strftime('%Y-%m-%dT%H:%M:%fZ', 'now', '-1 day')), which is an ISO string in UTC";
const CAST =
  'write CAST(value AS type) for ::, with the type INTEGER, REAL or TEXT. Leave out a cast to another type, such as date, uuid or jsonb';
const ILIKE = "for a ILIKE b, write quorate_casefold(a) LIKE quorate_casefold(b) ESCAPE '\\'";
const ROW_LOCK =
  'leave out FOR UPDATE or FOR SHARE, and read and write in one transaction: every transaction is serializable';
const TRUNCATE =
  'write DELETE FROM table. Unlike TRUNCATE, that runs DELETE triggers and ON DELETE actions, so it can change other tables';

/** How a file in pg_dump's plain format begins. */
export const PG_DUMP_TITLE = /^--\r?\n-- PostgreSQL database (?:cluster )?dump/;
/** What to do with a file that pg_dump has written. */
export const PG_DUMP_ADVICE =
  'Quorate cannot load the output of pg_dump. Copy from a running PostgreSQL server instead: quorate import DATABASE postgres://… --for TOOL';

/** Each phrase, as its tokens, with the advice for it. */
const PHRASES: readonly (readonly [tokens: string[], advice: string])[] = [
  [['ilike'], ILIKE],
  [['for', 'update'], ROW_LOCK],
  [['for', 'share'], ROW_LOCK],
  [['for', 'no', 'key', 'update'], ROW_LOCK],
  [['for', 'key', 'share'], ROW_LOCK],
  [['default', 'now', '(', ')'], NOW],
];

/** The same for phrases that begin a statement. Every dump begins with one of the last two. */
const OPENINGS: typeof PHRASES = [
  [['truncate'], TRUNCATE],
  [['\\', 'restrict'], PG_DUMP_ADVICE],
  [['set', 'statement_timeout', '=', '0'], PG_DUMP_ADVICE],
];

const MISSING_NOW = /^(?:no such function: now|unknown function: now\(\))$/i;
const SYNTAX_ERROR = /^unrecognized token: |: syntax error$/;

/**
 * Returns what to write in place of PostgreSQL's SQL, if that is why SQLite has refused a statement with `message`.
 * `before` is the statement up to the token at which SQLite has stopped, and `after` begins with that token.
 */
export function postgresAdvice(message: string, before: string, after: string): string | undefined {
  if (MISSING_NOW.test(message)) return NOW;
  if (!SYNTAX_ERROR.test(message)) return undefined;
  if (after.startsWith('::')) return CAST;
  const words = wordsOf(before + after);
  const at = words.findIndex(({ start }) => start >= before.length);
  if (at === 0) return OPENINGS.find(([tokens]) => isAt(words, 0, ...tokens))?.[1];
  if (isAt(words, at - 1, 'interval') && after.startsWith("'")) return INTERVAL;
  // SQLite stops within the phrase, or just behind it if it has taken its last word for an alias.
  const isNear = (tokens: string[]): boolean =>
    isAt(words, at - 1, ...tokens) || tokens.some((_, i) => isAt(words, at - i, ...tokens));
  return PHRASES.find(([tokens]) => isNear(tokens))?.[1];
}
