import { inspect } from 'node:util';

type AnyRow = Readonly<Record<string, unknown>>;

export interface MirroredChange {
  readonly table: string;
  readonly old: AnyRow | null;
  readonly new: AnyRow | null;
}

/** Rows as sorted texts, which are equal only if the rows have the same columns, types and values. */
export function rowTexts(rows: readonly AnyRow[]): string[] {
  const text = (value: unknown): string =>
    value instanceof Uint8Array
      ? `x'${Buffer.from(value).toString('hex')}'`
      : inspect(value, { maxStringLength: null, breakLength: Number.POSITIVE_INFINITY });
  const rowText = (row: AnyRow): string =>
    Object.entries(row)
      .map(([name, value]) => `${name}=${text(value)}`)
      .join(' ');
  return rows.map(rowText).sort();
}

/** A copy of some tables that knows only their changed rows. It needs no keys: it compares whole rows. */
export class RowMirror {
  readonly #tables = new Map<string, string[]>();
  /** Number of changes applied so far. */
  count = 0;

  set(table: string, rows: readonly AnyRow[]): void {
    this.#tables.set(table, rowTexts(rows));
  }

  /** Throws if the old row is not exactly one that the mirror has. */
  apply({ table, old, new: fresh }: MirroredChange): void {
    const rows = this.#tables.get(table);
    if (rows === undefined) throw new Error(`a change of ${table}, which nobody asked for`);
    if (old !== null) {
      const [text] = rowTexts([old]);
      if (!rows.includes(text)) throw new Error(`${table} has no row ${text}: ${rows.join('; ')}`);
      rows.splice(rows.indexOf(text), 1);
    }
    if (fresh !== null) rows.push(...rowTexts([fresh]));
    this.count++;
  }

  rowsOf(table: string): string[] {
    return [...(this.#tables.get(table) ?? [])].sort();
  }
}
