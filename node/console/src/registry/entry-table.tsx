import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";

import { InputField } from "../ui/inputs.js";
import { Table } from "../ui/table.js";
import "./entry-table.css";

/** How many rows are shown at once, and from how many on one can search. */
const SHOWN = 100;
const SEARCHED = 12;

export interface EntryRow {
  /** Also what is searched. */
  readonly key: string;
  readonly cells: readonly ComponentChildren[];
}

interface EntryTableProps {
  readonly label: string;
  readonly columns: readonly string[];
  readonly rows: readonly EntryRow[];
  readonly none: string;
}

/** A list of entries, which may be long. */
export function EntryTable({ label, columns, rows, none }: EntryTableProps) {
  const [search, setSearch] = useState("");
  const [limit, setLimit] = useState(SHOWN);
  const found = rows.filter(({ key }) => key.toLowerCase().includes(search.trim().toLowerCase()));
  if (rows.length === 0) return <p class="quiet">{none}</p>;
  return (
    <section class="card entries" aria-label={label}>
      {rows.length > SEARCHED && <InputField label="Search by name" type="search" value={search} set={setSearch} />}
      <Table columns={columns} rows={found.slice(0, limit)} />
      {found.length === 0 && <p class="quiet">No matches.</p>}
      {found.length > limit && (
        <div class="row">
          <span class="quiet">
            Showing {limit} of {found.length}.
          </span>
          <button onClick={() => setLimit(limit + SHOWN)}>Show more</button>
        </div>
      )}
    </section>
  );
}
