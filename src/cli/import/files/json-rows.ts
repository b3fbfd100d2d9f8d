import { BoundedCache, QuorateError, shellCommand } from '../../../common/base/index.ts';
import { namesOf, type TableColumn } from './columns.ts';
import type { FileText } from './file-text.ts';
import { JsonReader, type JsonRow } from './json-reader.ts';
import {
  ColumnMatcher,
  type FileName,
  idOf,
  keyNames,
  labelOf,
  newColumnsOf,
  refuseUnusedOmissions,
} from './names.ts';
import type { FileImport } from './options.ts';
import { counted, type FileRow, type FileRows } from './rows.ts';

const JSON_NAME = /\.(?:json|jsonl|ndjson)(?:\.gz)?$/i;
/** An object, alone or in an array, or an empty array. A CSV file would have enclosed such a cell in quotes. */
const JSON_START = /^\s*(?:(?:\[\s*)?\{\s*"|\[\s*\]\s*$)/;
const START_LENGTH = 16;
/** A pipe cannot be read twice, so only the keys of so many objects are known beforehand. */
const PIPE_SAMPLE_ROWS = 1000;
const KEY_LISTS_MAX = 1000;

export async function isJson(text: FileText, file: FileImport): Promise<boolean> {
  if (file.isCsv) return false;
  return JSON_START.test(await text.head(START_LENGTH)) || JSON_NAME.test(file.path);
}

async function* objectsIn(pieces: AsyncIterable<string>): AsyncGenerator<JsonRow[], void> {
  const reader = new JsonReader();
  for await (const piece of pieces) yield reader.add(piece);
  reader.end();
}

/** Returns a function that calls `compute` only for a list of keys that it has not met lately. */
function byKeys<T extends object>(compute: (row: JsonRow) => T): (row: JsonRow) => T {
  const known = new BoundedCache<string, T>(KEY_LISTS_MAX);
  return (row) => {
    const id = JSON.stringify(row.keys);
    let value = known.get(id);
    if (value === undefined) {
      value = compute(row);
      known.set(id, value);
    }
    return value;
  };
}

/** Reads ahead, and returns the keys in the order in which they first appear. */
async function keysIn(text: FileText): Promise<FileName[]> {
  const names = new Map<string, FileName>();
  const note = byKeys(({ keys }) => {
    for (const name of keyNames(keys)) names.set(idOf(name), name);
    return names;
  });
  const { canReread } = text;
  let left = canReread ? Number.POSITIVE_INFINITY : PIPE_SAMPLE_ROWS;
  for await (const rows of objectsIn(canReread ? text.reread() : text.peek())) {
    for (const row of rows.slice(0, left)) note(row);
    left -= rows.length;
    if (left <= 0) break;
  }
  return [...names.values()];
}

/** The columns have no type, so that numbers stay numbers and strings stay strings. */
function newColumnsFor(names: readonly FileName[], file: FileImport): TableColumn[] {
  if (names.length === 0)
    throw new QuorateError('CSV_HEADER', 'line 1: the JSON file has no keys to name the columns');
  return newColumnsOf(names, '', file).filter(({ isIgnored }) => !isIgnored);
}

/** `table` is empty if the table does not exist. A column that an object leaves out gets its default. */
export async function openJson(
  text: FileText,
  file: FileImport,
  table: readonly TableColumn[],
): Promise<FileRows> {
  const isNew = table.length === 0;
  const needsNames = isNew || file.omitted.length > 0 || file.onConflict !== undefined;
  const names = needsNames ? await keysIn(text) : [];
  if (names.length > 0) refuseUnusedOmissions(file, names, table);
  const newColumns = isNew ? newColumnsFor(names, file) : undefined;
  const columns = newColumns ?? table;
  const matcher = new ColumnMatcher(columns, file);
  const columnsOf = byKeys(({ line, keys }) =>
    keyNames(keys).map((name) => matcher.columnOf(name) ?? refuseKey(name, line)),
  );
  // The rows before --from-line must take their columns too, as they did in the run that has imported them.
  const skip = byKeys(({ keys }) => keyNames(keys).map((name) => matcher.columnOf(name)));

  function refuseKey(name: FileName, line: number): never {
    const { surplus, kept } = matcher.surplusOf(name);
    const why =
      kept === undefined
        ? `cannot be matched to the table's columns (${namesOf(columns)})`
        : `needs a column of its own, beside that of the key ${JSON.stringify(kept.written)}`;
    const omit = shellCommand`--omit ${labelOf(surplus)}`;
    const remedy = isNew
      ? `From a pipe, only the first ${counted(PIPE_SAMPLE_ROWS, 'object')} name the columns. Save the input to a file, or create the table first`
      : `Add the column, or leave the key out with ${omit}. To import the lines as text, pass --skip 0 and --separator`;
    const key = JSON.stringify(surplus.written);
    throw new QuorateError('CSV_ROW', `line ${line}: the JSON key ${key} ${why}. ${remedy}`);
  }

  return {
    newColumns,
    columns: names.length === 0 ? columns : names.flatMap((name) => matcher.columnOf(name) ?? []),
    hasTypes: true,
    async *groups() {
      for await (const rows of objectsIn(text.read())) {
        const group: FileRow[] = [];
        for (const row of rows) {
          if (row.line < file.fromLine) skip(row);
          else group.push({ line: row.line, columns: columnsOf(row), cells: row.cells });
        }
        yield group;
      }
    },
    notes: () => [],
  };
}
