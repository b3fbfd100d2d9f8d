import { BoundedCache, QuorateError } from '../../../common/base/index.ts';
import { columnNamed, namesOf, newColumnsOf, type TableColumn } from './columns.ts';
import type { FileText } from './file-text.ts';
import { JsonReader, type JsonRow } from './json-reader.ts';
import type { FileImport } from './options.ts';
import type { FileRow, FileRows } from './rows.ts';

const JSON_NAME = /\.(?:json|jsonl|ndjson)(?:\.gz)?$/i;
/** An object, alone or in an array, or an empty array. A CSV file would have enclosed such a cell in quotes. */
const JSON_START = /^\s*(?:(?:\[\s*)?\{\s*"|\[\s*\]\s*$)/;
const START_LENGTH = 16;
/** A new table gets a column for each key of so many objects. */
const SAMPLE_ROWS = 1000;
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

/** The columns have no type, so that numbers stay numbers and strings stay strings. */
async function newColumnsIn(text: FileText): Promise<TableColumn[]> {
  const sample: JsonRow[] = [];
  for await (const rows of objectsIn(text.peek())) {
    sample.push(...rows.slice(0, SAMPLE_ROWS - sample.length));
    if (sample.length === SAMPLE_ROWS) break;
  }
  const keys = new Set(sample.flatMap((row) => row.keys));
  if (keys.size > 0) return newColumnsOf([...keys], '');
  throw new QuorateError('CSV_HEADER', 'line 1: the JSON file has no keys to name the columns');
}

/** `table` is empty if the table does not exist. A column that an object leaves out gets its default. */
export async function openJson(
  text: FileText,
  file: FileImport,
  table: readonly TableColumn[],
): Promise<FileRows> {
  const newColumns = table.length === 0 ? await newColumnsIn(text) : undefined;
  const known = new BoundedCache<string, readonly TableColumn[]>(KEY_LISTS_MAX);
  const withColumns = (row: JsonRow): FileRow => {
    const id = JSON.stringify(row.keys);
    let columns = known.get(id);
    if (columns === undefined) {
      columns = columnsFor(row, newColumns ?? table, newColumns !== undefined);
      known.set(id, columns);
    }
    return { line: row.line, columns, cells: row.cells };
  };
  return {
    newColumns,
    async *groups() {
      for await (const rows of objectsIn(text.read()))
        yield rows.filter(({ line }) => line >= file.fromLine).map(withColumns);
    },
    notes: () => [],
  };
}

function columnsFor(
  { line, keys }: JsonRow,
  table: readonly TableColumn[],
  isNew: boolean,
): TableColumn[] {
  const columns: TableColumn[] = [];
  for (const key of keys) {
    const column = columnNamed(table, key);
    const subject = `line ${line}: the JSON key ${JSON.stringify(key)}`;
    if (column === undefined) {
      const remedy = isNew
        ? 'Create the table first'
        : 'Add the column, or remove the key. To import the lines as text, pass --skip 0 and --separator';
      const why = `cannot be matched to the table's columns (${namesOf(table)})`;
      throw new QuorateError('CSV_ROW', `${subject} ${why}. ${remedy}`);
    }
    if (columns.includes(column))
      throw new QuorateError('CSV_ROW', `${subject} names the column ${column.name} a second time`);
    columns.push(column);
  }
  return columns;
}
