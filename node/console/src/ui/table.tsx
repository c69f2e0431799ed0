import type { ComponentChildren } from "preact";

import "./table.css";

interface TableProps {
  readonly columns: readonly string[];
  readonly rows: readonly {
    readonly key: string;
    /** One for each column. The first one names the row. */
    readonly cells: readonly ComponentChildren[];
  }[];
}

/** A table that also fits on a narrow screen. */
export function Table({ columns, rows }: TableProps) {
  return (
    // A wide table is scrolled, also by keyboard.
    <div class="table" tabIndex={0}>
      <table class="stacked">
        <thead>
          <tr>
            {columns.map((column) => (
              <th key={column} scope="col">
                {column}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map(({ key, cells }) => (
            <tr key={key}>
              {cells.map((cell, at) => (
                <td key={at} data-column={at === 0 ? undefined : columns[at]}>
                  {cell}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
