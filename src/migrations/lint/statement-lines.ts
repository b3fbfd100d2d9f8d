import { type FoundStatement, StatementReader } from '../../common/sql/index.ts';

/** Splits a migration's SQL into statements, each with its line number (from 1) in `file`, which contains `text`. */
export function placedStatements(
  text: string,
  file = text,
): readonly Omit<FoundStatement, 'column'>[] {
  const inFile = linesIn(text, file);
  const reader = new StatementReader();
  const found = text.split('\n').flatMap((line, i) => reader.add(line, i));
  const all = found.concat(reader.end() ?? []);
  return all.map(({ sql, line }) => ({ sql, line: (inFile[line] ?? line) + 1 }));
}

/** Maps each line of `sql` to its line in `file`, from which it was extracted with lines removed or added. */
function linesIn(sql: string, file: string): readonly number[] {
  if (sql === file) return [];
  const there = file.split('\n');
  let next = 0;
  return sql.split('\n').map((line) => {
    const found = line.trim() === '' ? -1 : there.indexOf(line, next);
    if (found < 0) return next;
    next = found + 1;
    return found;
  });
}
