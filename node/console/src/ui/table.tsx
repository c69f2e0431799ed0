import type { ComponentChildren } from "preact";

import "./table.css";

interface TableProps {
  readonly columns: readonly string[];
  /** More columns, which are aligned to the right. */
  readonly amounts?: readonly string[];
  readonly rows: readonly {
    readonly key: string;
    /** One for each column. The first one names the row. */
    readonly cells: readonly ComponentChildren[];
  }[];
}

/** A table that also fits on a narrow screen. */
export function Table({ columns: texts, amounts = [], rows }: TableProps) {
  const columns = [...texts, ...amounts];
  const classAt = (at: number) => (at < texts.length ? undefined : "amount");
  return (
    // A wide table is scrolled, also by keyboard.
    <div class="table" tabIndex={0}>
      <table class="stacked">
        <thead>
          <tr>
            {columns.map((column, at) => (
              <th key={column} scope="col" class={classAt(at)}>
                {column}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map(({ key, cells }) => (
            <tr key={key}>
              {cells.map((cell, at) => (
                <td key={at} class={classAt(at)} data-column={at === 0 ? undefined : columns[at]}>
                  {classAt(at) ? <span class="amount">{cell}</span> : cell}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
