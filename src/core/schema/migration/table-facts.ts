import type { TableFacts } from '../../../common/migration-rules/index.ts';
import { classify, isAt, namesIn, splitTrigger, wordsOf } from '../../../common/sql/index.ts';
import { type Catalog, indexedWords, type SchemaObject } from './catalog.ts';
import type { LostColumns } from './checks/lost-columns.ts';
import { lostRules } from './lost-rules.ts';

const ACTING = ['CASCADE', 'SET NULL', 'SET DEFAULT'];

/** Describes for lint the old tables among `names`, which are the words of a migration. */
export function tableFacts(
  before: Catalog,
  after: Catalog,
  names: ReadonlySet<string>,
  lostColumns: LostColumns,
): TableFacts[] {
  return [...names]
    .filter((name) => before.userTables.has(name))
    .map((name) => {
      const objects = before.objects.filter(
        ({ type, table }) => table === name && type !== 'table',
      );
      const keys = before.foreignKeys.filter(({ child, parent, onDelete }) => {
        return parent === name && child !== name && ACTING.includes(onDelete);
      });
      const columns = [...(before.tables.get(name)?.columns.values() ?? [])];
      const stored = columns.filter(({ formula }) => formula === undefined);
      const notCopied = lostColumns.of(name);
      return {
        name,
        hasTrigger: objects.some(fillsNewRows),
        isStrict: before.tables.get(name)?.isStrict,
        dependents: [...new Set(keys.map(({ child }) => child))],
        lost: objects.flatMap((each) =>
          !names.has(each.name) && isMissed(each, after) ? each.name : [],
        ),
        // If nothing is copied, it is the rows that are lost.
        lostColumns: notCopied.length < stored.length ? notCopied : [],
        lostRules: lostRules(name, before, after),
      };
    });
}

/** Whether the object is a trigger that updates its own table after an INSERT. */
function fillsNewRows({ type, table, definition }: SchemaObject): boolean {
  if (type !== 'trigger') return false;
  const { head, statements } = splitTrigger(definition);
  const words = wordsOf(head);
  const isOnInsert = words.some((_, at) => isAt(words, at, 'after', 'insert', 'on'));
  const updates = statements.map(classify).filter(({ kind }) => kind === 'update');
  return isOnInsert && updates.some(({ target }) => target?.name === table);
}

/** An index is not missed if one of its columns is gone, or a key serves in its place. */
function isMissed(object: SchemaObject, after: Catalog): boolean {
  const table = after.tables.get(object.table);
  if (table === undefined || after.find(object) !== undefined) return false;
  if (object.type === 'trigger') return true;
  const columns = namesIn(indexedWords(object), 0);
  const serves = (key: readonly string[]): boolean =>
    columns.every((column, i) => key[i] === column) &&
    (!object.words.has('unique') || key.length === columns.length);
  const keys = [
    table.primaryKey,
    ...table.keys.flatMap((key) => (key.isPlain ? [key.columns] : [])),
  ];
  return columns.every((column) => table.columns.has(column)) && !keys.some(serves);
}
