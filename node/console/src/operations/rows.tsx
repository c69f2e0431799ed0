import type { ComponentChildren } from "preact";

import { Table } from "../ui/table.js";

/** A member of an entry. What stays as it is is left out. */
export interface FieldComparison {
  readonly what: string;
  /** Left out where there is nothing yet. */
  readonly now?: ComponentChildren;
  readonly then: ComponentChildren;
}

export function RowTable({ rows }: { readonly rows: readonly FieldComparison[] }) {
  if (rows.length === 0) return null;
  const hasNow = rows.some(({ now }) => now !== undefined);
  return (
    <Table
      columns={hasNow ? ["What", "Now", "Afterwards"] : ["What", "Value"]}
      rows={rows.map(({ what, now, then }) => ({
        key: what,
        cells: [<span class="quiet">{what}</span>, ...(hasNow ? [now ?? "–"] : []), then],
      }))}
    />
  );
}
