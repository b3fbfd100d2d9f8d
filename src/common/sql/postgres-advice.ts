import { foldCase } from './names.ts';
import { isAt, wordsOf } from './words.ts';

const NOW =
  "pass the time as a parameter, or replace now() with (strftime('%Y-%m-%dT%H:%M:%fZ')), which is an ISO string in UTC";
const INTERVAL =
  "pass the time as a parameter, or replace now() - interval '1 day' with (strftime('%Y-%m-%dT%H:%M:%fZ', 'now', '-1 day')), which is an ISO string in UTC";
const CAST =
  'write CAST(value AS type) for ::, with the type INTEGER, REAL or TEXT. Leave out a cast to another type, such as date or uuid';
const JSON_CAST =
  "write json(value) for value::jsonb. Do not keep a || beside it, which would join strings and corrupt the JSON: set a key with json_set(a, '$.key', json(value)), or append to an array with json_insert(a, '$[#]', json(value)). json_patch(a, b) merges two objects, but unlike || it also merges nested objects, and removes the keys that are null in b";
const DATE_TRUNC =
  "for date_trunc('day', time), write strftime('%Y-%m-%dT00:00:00.000Z', time), which is an ISO string in UTC. The format for a month is '%Y-%m-01T00:00:00.000Z', and for an hour '%Y-%m-%dT%H:00:00.000Z'. If the column has milliseconds since 1970, pass time / 1000, 'unixepoch'";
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

const FUNCTIONS: ReadonlyMap<string, string> = new Map([
  ['now', NOW],
  ['date_trunc', DATE_TRUNC],
]);

const MISSING_FUNCTION = /^(?:no such|unknown) function: (\w+)(?:\(\))?$/;
const SYNTAX_ERROR = /^unrecognized token: |: syntax error$/;

/**
 * Returns what to write in place of PostgreSQL's SQL, if that is why SQLite has refused a statement with `message`.
 * `before` is the statement up to the token at which SQLite has stopped, and `after` begins with that token.
 */
export function postgresAdvice(message: string, before: string, after: string): string | undefined {
  const missing = MISSING_FUNCTION.exec(message);
  if (missing !== null) return FUNCTIONS.get(foldCase(missing[1]));
  if (!SYNTAX_ERROR.test(message)) return undefined;
  if (after.startsWith('::')) return /^::\s*jsonb?\b/i.test(after) ? JSON_CAST : CAST;
  const words = wordsOf(before + after);
  const at = words.findIndex(({ start }) => start >= before.length);
  if (at === 0) return OPENINGS.find(([tokens]) => isAt(words, 0, ...tokens))?.[1];
  if (isAt(words, at - 1, 'interval') && after.startsWith("'")) return INTERVAL;
  // SQLite stops within the phrase, or just behind it if it has taken its last word for an alias.
  const isNear = (tokens: string[]): boolean =>
    isAt(words, at - 1, ...tokens) || tokens.some((_, i) => isAt(words, at - i, ...tokens));
  return PHRASES.find(([tokens]) => isNear(tokens))?.[1];
}
