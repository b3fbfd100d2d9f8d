import { type FoundStatement, StatementReader } from '../../common/sql/index.ts';

/** Splits a migration into statements, with their lines from 1. `file` is the whole file if the text is a part of it. */
export function placedStatements(text: string, file = text): readonly FoundStatement[] {
  const inFile = linesIn(text, file);
  const reader = new StatementReader();
  const found = text.split('\n').flatMap((line, i) => reader.add(line, i));
  const all = found.concat(reader.end() ?? []);
  return all.map(({ sql, line }) => ({ sql, line: (inFile[line] ?? line) + 1 }));
}

/** Maps each line of the migration's text to its line in the file. Either may have lines that the other lacks. */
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
