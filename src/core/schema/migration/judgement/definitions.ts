import {
  find,
  findOutside,
  foldCase,
  isAt,
  namesIn,
  partsIn,
  ROWID_NAMES,
  type Word,
  wordsOf,
} from '../../../../common/sql/index.ts';
import {
  type Column,
  indexedWords,
  isSameDefinition,
  type SchemaObject,
  type Table,
} from '../catalog.ts';
import { spelling } from '../generated-columns.ts';
import { type ChangedTable, changedTables, isRenumbered, type SchemaChange } from './comparison.ts';
import { followsParent } from './foreign-keys.ts';
import { changeLine, IT_COPES, type Objection } from './objection.ts';

/** Functions, and keywords before a parenthesis, that never fail whatever their arguments are. */
const NEVER_FAILING = new Set(
  'and as between cast check coalesce collate glob hex iif ifnull in instr is json_valid length like lower ltrim max min not nullif or quorate_casefold quorate_search_key replace round rtrim substr trim typeof unicode upper where'.split(
    ' ',
  ),
);
const FAILING_OPERATORS = new Set(['escape', 'match', 'regexp']);

/** Describes the differences, other than in constraints, after which older code would read or write differently. */
export function changedDefinitions(change: SchemaChange): (Objection | undefined)[] {
  return [
    ...changedTables(change).flatMap((table) => [
      ...changedStorage(table, change),
      ...[...table.now.columns].flatMap(([name, column]) => [
        ...changedColumn(table, name, column),
      ]),
    ]),
    ...change.after.objects.map((object) => changedObject(object, change)),
  ];
}

function* changedStorage(
  { object, was, old, now }: ChangedTable,
  change: SchemaChange,
): Generator<Objection> {
  const { name, written } = object;
  const differs = (of: (words: readonly Word[]) => unknown): boolean =>
    JSON.stringify(of(wordsOf(was.definition))) !== JSON.stringify(of(wordsOf(object.definition)));
  if (String(old.primaryKey) !== String(now.primaryKey) || old.rowid !== now.rowid) {
    yield { why: `it changes the primary key of ${written}` };
  }
  if (old.isStrict !== now.isStrict) {
    yield { why: `it changes whether ${written} is STRICT`, waivableIf: IT_COPES };
  }
  if (was.words.has('autoincrement') && !object.words.has('autoincrement')) {
    yield {
      why: `it removes AUTOINCREMENT from ${written}, so ids would be used again`,
      waivableIf: IT_COPES,
    };
  }
  if (!was.words.has('autoincrement') && object.words.has('autoincrement')) {
    yield {
      why: `it adds AUTOINCREMENT to ${written}, so the older release would get other ids`,
      waivableIf: IT_COPES,
    };
  }
  if (differs(conflictClauses)) {
    yield { why: `it changes an ON CONFLICT clause of ${written}`, waivableIf: IT_COPES };
  }
  const [wasDeferred, deferred] = [was, object].map(deferredKeys);
  const immediate = change.before.foreignKeys
    .flatMap(({ child, from }) => (child === name ? String(from) : []))
    .filter((key) => !wasDeferred.includes(key));
  if (immediate.some((key) => deferred.includes(key))) {
    const why = `it defers a foreign key of ${written}, so a statement of the older release that violates it would succeed`;
    yield { why, waivableIf: IT_COPES };
  }
  if (wasDeferred.some((key) => !deferred.includes(key))) {
    const why = `it no longer defers a foreign key of ${written}, so the older release's transactions may fail halfway`;
    yield { why, waivableIf: IT_COPES };
  }
  const order = [...now.columns.keys()].filter((column) => old.columns.has(column));
  if (String(order) !== String([...old.columns.keys()])) {
    const why = `it changes the order of the columns of ${written}, so an INSERT without a column list would mix them up`;
    yield { why, fix: 'keep the order', waivableIf: IT_COPES };
  }
  const dependent =
    isRenumbered(name, change) &&
    change.before.objects.find(({ storage, type, words }) => {
      if (storage !== 'virtual' && type !== 'view' && type !== 'trigger') return false;
      return (
        words.has(name) && (storage === 'virtual' || ROWID_NAMES.some((word) => words.has(word)))
      );
    });
  if (!dependent) return;
  yield {
    why: `it gives the rows of ${written} new rowids, which ${dependent.written} may rely on`,
  };
}

/** Returns each column or constraint that has an ON CONFLICT clause. No pragma describes them. */
function conflictClauses(definition: readonly Word[]): string[] {
  const parts = partsIn(definition, find(definition, ['(']));
  return parts
    .filter((part) => find(part, ['on', 'conflict']) >= 0)
    .map(spelling)
    .sort();
}

/** Returns the columns of each foreign key of a table that is checked at COMMIT. No pragma describes that. */
function deferredKeys({ definition }: SchemaObject): string[] {
  const words = wordsOf(definition);
  return partsIn(words, find(words, ['('])).flatMap((part) => {
    const at = find(part, ['deferrable', 'initially', 'deferred']);
    if (at < 0 || isAt(part, at - 1, 'not')) return [];
    const list = find(part, ['foreign', 'key']);
    return list < 0 ? foldCase(part[0].written) : String(namesIn(part, list + 2));
  });
}

function* changedColumn(
  { object, old }: ChangedTable,
  name: string,
  column: Column,
): Generator<Objection> {
  const { written, formula, type } = column;
  const label = `${object.written}.${written}`;
  const was = old.columns.get(name);
  if (was === undefined) {
    const words = wordsOf(column.definition);
    const isTyped = old.isStrict && type !== 'any';
    const mayRefuse =
      formula && (column.isNotNull || isTyped || mayFail(words.slice(find(words, ['as', '(']))));
    const why = `the generated column ${label} may reject values that the older release writes`;
    if (mayRefuse) yield { why, waivableIf: IT_COPES };
    return;
  }
  if (representation(was.type, old) !== representation(type, old)) {
    const { isNotNull, fallback } = column;
    const collation = collationOf(column);
    const parts = [
      type,
      isNotNull && 'not null',
      fallback && `default (${fallback})`,
      collation !== 'binary' && `collate ${collation}`,
    ];
    const fix = changeLine(
      object.written,
      written,
      (old) => `NEW_NAME ${parts.filter(Boolean).join(' ')} set NEW_NAME = VALUE, ${old} = VALUE`,
    );
    yield {
      why: `it changes the type of ${label} from ${was.type || 'none'} to ${type || 'none'}`,
      fix,
    };
  }
  if (collationOf(was) !== collationOf(column)) {
    yield { why: `it changes the collation of ${label}`, waivableIf: IT_COPES };
  }
  if (was.formula?.spelling === formula?.spelling) return;
  yield { why: `it changes how ${label} is computed`, waivableIf: IT_COPES };
}

/**
 * Returns what decides how the values of a declared type are stored and read: its affinity
 * (https://www.sqlite.org/datatype3.html), of which INTEGER and NUMERIC store alike. Clients convert times and booleans.
 */
function representation(type: string, { isStrict }: Table): string {
  if (isStrict) return type === 'int' ? 'integer' : type;
  const converted = /^(?:date|time|bool)/.exec(type)?.[0] ?? '';
  if (type.includes('int')) return `numeric ${converted}`;
  if (/char|clob|text/.test(type)) return 'text';
  if (type === '' || type.includes('blob')) return 'blob';
  return /real|floa|doub/.test(type) ? 'real' : `numeric ${converted}`;
}

export function collationOf({ definition }: Column): string {
  const words = wordsOf(definition);
  const at = findOutside(words, ['collate'], 1);
  return at < 0 ? 'binary' : foldCase(words[at + 1].written);
}

function changedObject(
  object: SchemaObject,
  { before, after }: SchemaChange,
): Objection | undefined {
  const { type, written, table, writtenTable, storage } = object;
  const old = before.find(object);
  if (storage === 'table' || storage === 'shadow') return undefined;
  if (old !== undefined && isSameDefinition(old, object)) return undefined;
  if (old !== undefined && type !== 'index') {
    return {
      why: `it changes the ${type} ${written}, which the older release may rely on`,
      waivableIf: IT_COPES,
    };
  }
  const isOnOld = before.userTables.has(table) || before.find({ type: 'view', name: table });
  const isFiredByKey =
    type === 'trigger' &&
    !isOnOld &&
    after.foreignKeys.some((key) => key.child === table && followsParent(key));
  if (isFiredByKey && [...object.words].some((word) => before.userTables.has(word))) {
    const why = `the trigger ${written} uses an old table, and a foreign key may fire it when older code writes`;
    return { why, waivableIf: IT_COPES };
  }
  if (!isOnOld || type === 'table' || type === 'view') return undefined;
  if (type === 'trigger') {
    return {
      why: `the new trigger fires when older code writes to ${writtenTable}`,
      waivableIf: `older code keeps working with the trigger ${written}`,
    };
  }
  const words = indexedWords(object);
  const isKnown = (other: SchemaObject): boolean =>
    other.type === 'index' &&
    other.table === table &&
    spelling(indexedWords(other)) === spelling(words);
  if (!mayFail(words) || before.objects.some(isKnown)) return undefined;
  const why = `the expression of the index ${written} may fail for values that older code writes to ${writtenTable}`;
  return { why, waivableIf: IT_COPES };
}

/** Whether an expression may fail for some values, as JSON functions do. */
function mayFail(expression: readonly Word[]): boolean {
  return expression.some(
    ({ kind, text }, at) =>
      text.startsWith('->') ||
      isAt(expression, at, '-', '>') ||
      (kind === 'word' && FAILING_OPERATORS.has(text)) ||
      ((kind === 'word' || kind === 'quoted') &&
        isAt(expression, at + 1, '(') &&
        !NEVER_FAILING.has(text)),
  );
}
