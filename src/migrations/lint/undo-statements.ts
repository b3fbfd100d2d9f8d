import { DEFINING } from '../../common/migration-rules/index.ts';
import {
  changeOf,
  firstKeyword,
  quoteIdentifier,
  splitStatements,
  type Word,
  wordsOf,
} from '../../common/sql/index.ts';

/** Returns the statements that undo a migration's changes of the schema. `lost` has those that cannot be undone, such as DROP. */
export function undoStatementsOf(sql: string): {
  readonly undoing: readonly string[];
  readonly lost: readonly string[];
} {
  const undoing: string[] = [];
  const lost: string[] = [];
  for (const statement of splitStatements(sql)) {
    const words = wordsOf(statement);
    const one = undoOf(words);
    if (one !== undefined) undoing.unshift(one);
    else if (DEFINING.has(firstKeyword(statement))) lost.push(statement.trim());
  }
  return { undoing, lost };
}

function undoOf(words: readonly Word[]): string | undefined {
  const change = changeOf(words);
  const name = (each: string): string =>
    quoteIdentifier(words.find(({ text }) => text === each)?.written ?? each);
  switch (change.kind) {
    case 'create-table':
      return `drop table if exists ${name(change.table)}`;
    case 'create-view':
      return `drop view if exists ${name(change.name)}`;
    case 'create-object':
      return `drop ${change.object.replace('unique ', '')} if exists ${name(change.name)}`;
    case 'add-column':
      return `alter table ${name(change.table)} drop column ${name(change.column)}`;
    case 'rename-table':
      return `alter table ${name(change.to)} rename to ${quoteIdentifier(change.written)}`;
    case 'rename-column':
      return `alter table ${name(change.table)} rename column ${name(change.to)} to ${quoteIdentifier(change.written)}`;
    default:
      return undefined;
  }
}
