import { CHANGE_PREFIX } from '../../../../common/migration-rules/index.ts';
import { isAt, quoteIdentifier, wordsOf } from '../../../../common/sql/index.ts';
import { bytecodeOf, inSavepoint } from '../../../engine/index.ts';
import { isSameDefinition, type SchemaObject } from '../catalog.ts';
import type { Comparison, SchemaChange, Tolerance } from './comparison.ts';
import { refusalIn } from './compile.ts';

/** A new trigger or query of a view, and the statements that it concerns. */
interface Rule {
  readonly reason: string;
  concerns(comparison: Comparison): boolean;
}

/** Finds the triggers that may refuse a statement, depending on its values, and the views that have another query. */
export function changedViewsAndTriggers(change: SchemaChange, { errors }: Tolerance): Rule[] {
  return change.after.objects.flatMap((object) => {
    const old = change.before.find(object);
    if (old !== undefined && isSameDefinition(old, object)) return [];
    if (object.type === 'trigger' && errors !== 'all') return refusingTrigger(object, old);
    return old?.type === 'view' ? otherQuery(change, object, old) : [];
  });
}

/** A trigger without RAISE only does what the migration asks for, such as keeping a new column up to date. */
function refusingTrigger(
  { name, definition }: SchemaObject,
  old: SchemaObject | undefined,
): Rule[] {
  // A column change adds triggers that keep the old rules, and a condition to the table's own.
  const isOfChange =
    name.startsWith(CHANGE_PREFIX) || (old !== undefined && definition.includes(CHANGE_PREFIX));
  const raises = wordsOf(definition).some((_, at, words) => isAt(words, at, 'raise', '('));
  if (isOfChange || !raises) return [];
  const reason = `the ${old === undefined ? 'new' : 'changed'} trigger ${name} may reject the statement with RAISE`;
  return [{ reason, concerns: ({ after }) => after.sources.has(name) }];
}

/** A view may get more columns. Its old ones are unchanged if SQLite reads them with the same program as before. */
function otherQuery({ sql }: SchemaChange, { name }: SchemaObject, old: SchemaObject): Rule[] {
  const { connection } = sql;
  const view = `main.${quoteIdentifier(name)}`;
  // The instruction that begins a transaction has the schema's version, which the experiment changes.
  const programOf = (query: string): string =>
    bytecodeOf(connection, query, 'names')
      .filter((line) => !line.startsWith('Transaction '))
      .join('\n');
  try {
    const [query, program] = inSavepoint(sql, () => {
      connection.execute(`drop view ${view}`);
      connection.execute(old.definition, 'names-and-texts');
      const columns = sql.texts`select name from pragma_table_info(${name}, 'main')`.flat();
      const select = `select ${columns.map(quoteIdentifier).join(', ')} from ${view}`;
      return [select, programOf(select)];
    });
    if (programOf(query) === program) return [];
  } catch (error) {
    // One of the two queries does not compile, so they are not the same.
    refusalIn(error);
  }
  const reason = `the statement reads the view ${name}, whose query has changed`;
  return [{ reason, concerns: ({ before }) => before.sources.has(name) }];
}
