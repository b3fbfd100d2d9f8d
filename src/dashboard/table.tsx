import type { ComponentChildren } from 'preact';

/** A column: its header, the content of its cell in a row, and the classes of both. */
export type Column<Row> = readonly [
  title: string,
  cell: (row: Row) => ComponentChildren,
  classes?: string,
];

interface TableProps<Row> {
  readonly columns: readonly Column<Row>[];
  readonly rows: readonly Row[];
  readonly keyOf: (row: Row) => string;
}

export function Table<Row>({ columns, rows, keyOf }: TableProps<Row>) {
  return (
    <table>
      <thead>
        <tr>
          {columns.map(([title, , classes]) => (
            <th key={title} class={classes}>
              {title}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((row) => (
          <tr key={keyOf(row)}>
            {columns.map(([title, cell, classes]) => (
              <td key={title} class={classes}>
                {cell(row)}
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}
