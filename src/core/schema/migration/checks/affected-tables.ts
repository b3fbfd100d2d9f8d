import type { SchemaScript } from '../../../../common/migration-rules/index.ts';
import { changeOf, wordsOf } from '../../../../common/sql/index.ts';
import type { Catalog } from '../catalog.ts';

/**
 * Returns the words of the statements by which a script can change rows. A table that only a REFERENCES clause of a new
 * table names is not among them, and neither is DROP unless a table is dropped.
 */
export function writingWords({ names, writes, statements }: SchemaScript): ReadonlySet<string> {
  // The script may fire a trigger that it has just created.
  const words = new Set(names.has('trigger') ? names : writes);
  // A new table may have ON CONFLICT REPLACE.
  if (names.has('replace')) words.add('replace');
  const dropsTable = (statement: string): boolean =>
    changeOf(wordsOf(statement)).kind === 'drop-table';
  if (words.has('drop') && !statements.some(dropsTable)) words.delete('drop');
  return words;
}

/**
 * Returns `words` and the names of all tables that SQL with these words can change: through an index, a trigger or, if
 * it `cascades`, a foreign key. The checks of a migration read no other table, because writers wait meanwhile.
 */
export function affectedNames(
  { objects, foreignKeys }: Catalog,
  words: Iterable<string>,
  cascades: boolean,
): Set<string> {
  const reached = new Set(words);
  for (const { type, name, table } of objects) {
    if (type === 'index' && reached.has(name)) reached.add(table);
  }
  const triggers = objects.filter(({ type }) => type === 'trigger');
  const keys = cascades ? foreignKeys : [];
  for (let size = 0; size < reached.size;) {
    size = reached.size;
    for (const { child, parent } of keys) if (reached.has(parent)) reached.add(child);
    for (const trigger of triggers) {
      if (reached.has(trigger.table)) for (const word of trigger.words) reached.add(word);
    }
  }
  return reached;
}

/** Whether the SQL contains DELETE, REPLACE or DROP. Without these words it cannot remove rows directly. */
export function namesRemoval(names: ReadonlySet<string>): boolean {
  return ['delete', 'replace', 'drop'].some((word) => names.has(word));
}
