import { foldCase } from './names.ts';
import { TokenCursor } from './token-cursor.ts';
import { findOutside, isAt, partsIn, partsOf, wordsOf } from './words.ts';

/** Where an INSERT writes. Names are in lower case. */
export interface InsertTarget {
  readonly table: string;
  /** Columns that the INSERT gives values for; undefined = all. */
  readonly columns: ReadonlySet<string> | undefined;
}

/** Returns the target of the first statement in `sql`; undefined if that is no INSERT or REPLACE. */
export function insertTarget(sql: string): InsertTarget | undefined {
  return readInsertTarget(new TokenCursor(sql));
}

/** Like `insertTarget`. Leaves the cursor on the last token that it has looked at. */
export function readInsertTarget(cursor: TokenCursor): InsertTarget | undefined {
  const isWord = (word: string): boolean => cursor.word === word;
  const nextName = (): string => {
    cursor.next();
    const name = foldCase(cursor.value() ?? '');
    cursor.next();
    return name;
  };
  if (!['insert', 'replace', 'with'].some(isWord)) return undefined;
  while (!cursor.isAtEnd() && !isWord('into')) cursor.next();
  if (cursor.isAtEnd()) return undefined;
  let table = nextName();
  if (isWord('.')) table = nextName();
  if (isWord('as')) nextName();
  if (!isWord('(')) return { table, columns: isWord('default') ? new Set() : undefined };
  const columns = new Set([nextName()]);
  while (isWord(',')) columns.add(nextName());
  return { table, columns };
}

/** Returns the columns for which an INSERT has another value than NULL, which ORMs write for ids. The table has `all`. */
export function givenColumns(sql: string, all: Iterable<string>): string[] {
  const columns = [...(insertTarget(sql)?.columns ?? all)];
  const words = wordsOf(sql);
  const start = findOutside(words, ['values']);
  if (start < 0) return columns;
  const rows = partsOf(words.slice(start + 1)).map((row) => partsIn(row, 0));
  return columns.filter((_, i) => rows.some((row) => i in row && !isAt(row[i], 0, 'null')));
}
