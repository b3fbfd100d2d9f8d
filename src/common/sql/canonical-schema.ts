import { BoundedCache } from '../base/index.ts';
import { foldCase } from './names.ts';
import { type Piece, piecesOf } from './tokenizer.ts';

const PLAIN = /^[a-z_\u0080-\uffff][a-z0-9_$\u0080-\uffff]*$/;
/** Keywords that must be quoted as names. Omits EXCEPT and INTERSECT: adding them would alter stored schema hashes. */
export const RESERVED_WORDS: ReadonlySet<string> = new Set(
  (
    'add all alter and as autoincrement between case check collate commit constraint create default deferrable ' +
    'delete distinct drop else escape exists foreign from group having in index insert into is isnull join ' +
    'limit not nothing notnull null on or order primary references returning select set table then to ' +
    'transaction union unique update using values when where'
  ).split(' '),
);

/** A row of sqlite_schema: type, name, table and SQL. */
export type SchemaRow = readonly [type: string, name: string, table: string, sql: string];

/**
 * Returns a schema as normalized text, so that equal schemas compare equal. Ignores the order of the rows, white space,
 * comments, letter case and the style of quotes (ALTER TABLE may change how names are quoted).
 */
export function canonicalSchema(rows: readonly SchemaRow[]): string {
  const lines = rows.map(([type, name, table, sql]) => {
    return `${type} ${canonicalName(name)} ${canonicalName(table)} ${canonicalDefinition(sql)}`;
  });
  return lines.sort().join('\n');
}

const REMEMBERED_CHARACTERS = 1_000_000;
/** Each migration needs the text of the whole schema, of which it changes little. */
const definitions = new BoundedCache<string, string>(REMEMBERED_CHARACTERS);

function canonicalDefinition(sql: string): string {
  const known = definitions.get(sql);
  if (known !== undefined) return known;
  const definition = Array.from(piecesOf(sql), normalized).join(' ');
  definitions.set(sql, definition, sql.length);
  return definition;
}

function normalized({ kind, text }: Piece): string {
  if (kind === 'word') return foldCase(text);
  return kind === 'quoted' ? canonicalName(unquoted(text)) : text;
}

/** Returns a name in lower case, in quotes only if it needs them, as `"a b"` and `"primary"` do. */
function canonicalName(name: string): string {
  const lower = foldCase(name);
  const isPlain = PLAIN.test(lower) && !RESERVED_WORDS.has(lower);
  return isPlain ? lower : `"${lower.replaceAll('"', '""')}"`;
}

/** Returns a name as SQLite reads it, from SQL with or without quotes. */
export function nameIn(written: string): string {
  return /^["'`[]/.test(written) ? unquoted(written) : written;
}

/** Returns the name inside quotes, backquotes or brackets. */
export function unquoted(piece: string): string {
  const quote = piece[0];
  const inside = piece.slice(1, -1);
  return quote === '[' ? inside : inside.replaceAll(`${quote}${quote}`, `${quote}`);
}
