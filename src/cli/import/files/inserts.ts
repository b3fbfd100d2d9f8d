import type { StatementText } from '../../../client/index.ts';
import { addToCount, QuorateError, type Value } from '../../../common/base/index.ts';
import { quoteIdentifier, sameName } from '../../../common/sql/index.ts';
import { UsageError } from '../../../settings/index.ts';
import { type Format, ValueRefusal } from '../values/index.ts';
import { type CellConverter, cellConverter, takesTimes } from './cells.ts';
import type { TableColumn } from './columns.ts';
import { upsertClause } from './conflicts.ts';
import type { FileImport } from './options.ts';
import { type Cell, counted, type FileRow, type FileRows } from './rows.ts';

/** The INSERT for the rows that have the same columns. */
interface Shape {
  /** The SQL up to the values. */
  readonly head: string;
  readonly sql: string;
  readonly fields: readonly Field[];
  /** Returns the SQL for several rows. It fails at any conflict that --on-conflict does not handle, whatever the table says. */
  sqlFor(rows: number): string;
}

interface Field {
  readonly name: string;
  readonly isPrimaryKey: boolean;
  /** The position of its cell in the row. */
  readonly index: number;
  readonly convert: CellConverter;
}

/** A converted row. */
export interface Insert extends StatementText {
  readonly parameters: {
    readonly kind: 'positional';
    readonly values: readonly Value[];
    readonly exact: boolean;
  };
  readonly line: number;
  readonly shape: Shape;
}

/** Converts the rows of a file to statements. */
export class Inserts {
  readonly #file: FileImport & Pick<FileRows, 'hasTypes'>;
  readonly #shapes = new WeakMap<readonly TableColumn[], Shape>();
  /** For each loss, such as "in column at were cut to whole seconds", the number of values. */
  readonly #losses = new Map<string, number>();

  /** Throws UsageError if --store or --date-format applies to nothing in the table. */
  constructor(file: FileImport, table: readonly TableColumn[], hasTypes: boolean) {
    this.#file = { ...file, hasTypes };
    for (const what of file.stores.keys()) {
      const isKnown = (column: TableColumn): boolean =>
        sameName(what, this.#label(column.name)) || sameName(what, column.type);
      if (table.some(isKnown)) continue;
      throw new UsageError(
        `--store ${what} names neither a column, such as ${this.#label(table[0].name)}, nor the type of one`,
      );
    }
    const hasTimes = table.some((column) => takesTimes(column, this.#storeOf(column)));
    if (file.dateFormat !== undefined && !hasTimes) {
      throw new UsageError(
        `--date-format applies to DATE, DATETIME and TIMESTAMP columns, but ${file.table} has none. Declare such a column, or name another with --store ${this.#label('COLUMN')}=iso|ms|seconds`,
      );
    }
  }

  /** Throws CSV_ROW with line and column, or UsageError if a column needs an option. */
  convert({ line, columns, cells }: FileRow): Insert {
    const shape = this.#shapes.get(columns) ?? this.#addShape(columns);
    const values = shape.fields.map(({ name, index, convert }) => {
      const cell = cells[index] ?? null;
      try {
        return convert(cell);
      } catch (error) {
        if (!(error instanceof ValueRefusal)) throw error;
        const why = error.about(shown(cell), this.#label(name));
        throw new QuorateError('CSV_ROW', `line ${line}, column ${name}: ${why}`);
      }
    });
    const parameters = { kind: 'positional', values, exact: this.#file.hasTypes } as const;
    return { sql: shape.sql, parameters, line, shape };
  }

  notes(): string[] {
    return [...this.#losses].map(([loss, count]) => `${counted(count, 'value')} ${loss}`);
  }

  #addShape(columns: readonly TableColumn[]): Shape {
    const fields: Field[] = [];
    const choices: string[] = [];
    for (const [index, column] of columns.entries()) {
      if (column.isIgnored) continue;
      const { name, isPrimaryKey = false } = column;
      const count = (loss: string): void =>
        addToCount(this.#losses, `of column ${name} ${loss}`, 1);
      const convert = cellConverter(column, this.#storeOf(column), this.#file, count);
      if (typeof convert === 'function') fields.push({ name, isPrimaryKey, index, convert });
      else
        choices.push(`column ${name}: ${convert.choice.replace('WHAT', () => this.#label(name))}`);
    }
    if (choices.length > 0) throw new UsageError(choices.join('; '));
    const shape = shapeOf(this.#file, fields);
    this.#shapes.set(columns, shape);
    return shape;
  }

  /** The choice for a column comes before that for its type. */
  #storeOf({ name, type }: TableColumn): Format | undefined {
    const stores = [...this.#file.stores];
    const find = (wanted: string): Format | undefined =>
      stores.find(([what]) => sameName(what, wanted))?.[1];
    return find(this.#label(name)) ?? find(type);
  }

  #label(column: string): string {
    return `${this.#file.table}.${column}`;
  }
}

function shapeOf({ table, onConflict }: FileImport, fields: readonly Field[]): Shape {
  const names = fields.map(({ name }) => quoteIdentifier(name));
  const hasValues = fields.length > 0;
  const into = `INTO ${quoteIdentifier(table)}${hasValues ? `(${names})` : ' DEFAULT'} VALUES`;
  const row = hasValues ? `(${fields.map(() => '?')})` : '';
  // DEFAULT VALUES cannot have the clause.
  const upsert = hasValues ? upsertClause(onConflict, fields) : '';
  const sqlByRows: string[] = [];
  return {
    head: `INSERT ${into}`,
    sql: `INSERT ${into}${row}${upsert}`,
    fields,
    sqlFor(rows) {
      sqlByRows[rows] ??= `INSERT OR ABORT ${into}${Array(rows).fill(row)}${upsert}`;
      return sqlByRows[rows];
    },
  };
}

function shown(cell: Cell): string {
  if (typeof cell === 'string') return cell;
  return typeof cell === 'object' && cell !== null ? cell.json : '';
}
