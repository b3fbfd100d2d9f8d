import {
  LIMITS,
  must,
  QuorateError,
  shortened,
  sizeText,
  type Value,
} from '../../../common/base/index.ts';
import { formatLiteral, quoteIdentifier } from '../../../common/sql/index.ts';
import { isKept, ValueRefusal } from '../values/index.ts';
import { ImportRefusal } from './findings.ts';
import type { TablePlan, Target } from './plan.ts';
import { rowidOf, rowText, SHOWN_LENGTH } from './row-names.ts';
import type { TextRow } from './snapshot.ts';

const NO_VALUES: readonly Value[] = [];
/** The errors of SQLite that a row can cause. A function of an index or a CHECK fails with the last one. */
const ROW_ERRORS = /^SQLITE_(?:CONSTRAINT|MISMATCH|TOOBIG|ERROR)/;

/** Converts the rows of one table, inserts them, and reads each back. */
export class RowWriter {
  /** The number of rows so far, including one that is being written. */
  count = 0;
  readonly #plan: TablePlan;
  /** Inserts a row, and returns what SQLite has stored. */
  readonly #insert: (values: readonly Value[]) => Value[] | undefined;

  constructor(target: Target, plan: TablePlan, hasTriggers: boolean) {
    this.#plan = plan;
    const table = quoteIdentifier(plan.name);
    const names = plan.columns.map(({ source }) => quoteIdentifier(source.name)).join(', ');
    // A conflict clause overrides an ON CONFLICT REPLACE of the table, but also the clauses in its triggers.
    const verb = hasTriggers ? 'insert' : 'insert or fail';
    const sql = `${verb} into ${table} (${names}) values (${plan.columns.map(() => '?')})`;
    const rowid = rowidOf(target, plan.name);
    if (rowid === undefined) {
      const insert = target.prepare(`${sql} returning ${names}`);
      this.#insert = (values) => insert.run(values)[0];
      return;
    }
    // This is faster than RETURNING, for which SQLite creates a temporary table each time.
    const insert = target.prepare(sql);
    const read = target.prepare(
      `select ${names} from ${table} where ${rowid} = last_insert_rowid()`,
    );
    this.#insert = (values) => {
      insert.run(values);
      return read.run(NO_VALUES)[0];
    };
  }

  /** Throws ImportRefusal, which names the row. */
  write(row: TextRow): void {
    this.count++;
    const values = this.#converted(row);
    const stored = this.#stored(row, values);
    for (let i = 0; i < values.length; i++) {
      if (isKept(values[i], stored[i])) continue;
      const [sent, kept] = [values[i], stored[i]].map(shown);
      throw this.#refusal(
        row,
        `SQLite would store ${sent} as ${kept}. Change the column's type`,
        i,
      );
    }
  }

  #converted(row: TextRow): Value[] {
    const { columns } = this.#plan;
    const values: Value[] = [];
    try {
      for (let i = 0; i < columns.length; i++) {
        const text = row[i];
        values.push(text === null ? null : columns[i].convert(text));
      }
      return values;
    } catch (error) {
      if (!(error instanceof ValueRefusal)) throw error;
      const at = values.length;
      throw this.#refusal(row, error.about(must(row[at]), columns[at].source.label), at);
    }
  }

  #stored(row: TextRow, values: readonly Value[]): Value[] {
    let stored: Value[] | undefined;
    try {
      stored = this.#insert(values);
    } catch (error) {
      if (!(error instanceof QuorateError && ROW_ERRORS.test(error.code))) throw error;
      if (error.code !== 'SQLITE_TOOBIG') throw this.#refusal(row, error.message);
      const lengths = row.map((text) => text?.length ?? 0);
      const longest = lengths.indexOf(lengths.reduce((a, b) => Math.max(a, b)));
      const reason = `a row can have at most ${sizeText(LIMITS.valueBytes)}. Move the value out of the table, or leave the column out with --omit`;
      throw this.#refusal(row, reason, longest);
    }
    if (stored === undefined) throw this.#refusal(row, 'the table has ignored the row');
    return stored;
  }

  #refusal(row: TextRow, reason: string, column?: number): ImportRefusal {
    const { name, source, columns } = this.#plan;
    const key = source.key.map((each) => row[columns.findIndex((c) => c.source.name === each)]);
    const hasKey = key.length > 0 && key.every((text) => typeof text === 'string');
    const place = [
      `table ${name}`,
      ...(column === undefined ? [] : [`column ${columns[column].source.name}`]),
      hasKey ? rowText(source.key, key) : `row ${this.count}`,
    ];
    return new ImportRefusal(`${place.join(', ')}: ${reason}`);
  }
}

function shown(value: Value): string {
  return shortened(formatLiteral(value), SHOWN_LENGTH);
}
