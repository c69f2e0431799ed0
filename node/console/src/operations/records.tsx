/** Records that a person is about to sign: some at a time, and in the end all of them. */

import { visible } from "minidlt/browser";
import { useMemo, useState } from "preact/hooks";

import { type RecordField, membersIn } from "../formats/record-fields.js";
import { usePage } from "../ui/pager.js";
import { Json } from "../ui/values.js";
import { ExactValue } from "./exact-value.js";
import "./records.css";

/** How many are drawn at once. */
const PAGE = 50;
/** Records with more fields than this, all together, are no table. */
const MAX_COLUMNS = 40;

type Fields = Readonly<Record<string, unknown>>;

interface RecordsProps {
  readonly of: readonly unknown[];
  /** The columns of the table from which they are, in their order. */
  readonly columns?: readonly string[];
  /** Those of their type, for the titles. */
  readonly fields?: readonly RecordField[] | undefined;
}

export function Records({ of: records, columns: order, fields }: RecordsProps) {
  const [shown, pager, first] = usePage(records, PAGE);
  const [isJson, setJson] = useState(false);
  const columns = useMemo(() => columnsOf(records, order), [records]);
  return (
    <div class="stack">
      {/* Each page begins at its top. */}
      <div key={first} class="records" tabIndex={0} role="group" aria-label="Records">
        {isJson ? (
          <Json value={records.length === 1 ? shown[0] : shown} />
        ) : records.length === 1 ? (
          <ExactValue of={shown[0]} fields={fields} />
        ) : columns ? (
          <Table columns={columns} fields={fields} records={shown as readonly Fields[]} first={first} />
        ) : (
          <ol class="stack" start={first + 1}>
            {shown.map((record, at) => (
              <li key={at}>
                <ExactValue of={record} />
              </li>
            ))}
          </ol>
        )}
      </div>
      <div class="row">
        {pager}
        <label class="check small">
          <input type="checkbox" checked={isJson} onChange={() => setJson(!isJson)} />
          As JSON
        </label>
      </div>
    </div>
  );
}

interface TableProps extends Pick<RecordsProps, "fields"> {
  readonly columns: readonly string[];
  readonly records: readonly Fields[];
  /** The number of the first one, from 0. */
  readonly first: number;
}

function Table({ columns, fields = [], records, first }: TableProps) {
  const headings = membersIn(Object.fromEntries(columns.map((name) => [name, null])), fields);
  return (
    <table>
      <thead>
        <tr>
          <th scope="col">Record</th>
          {columns.map((name) => (
            <th key={name} scope="col">
              <bdi>{visible(headings.find((one) => one.name === name)?.title ?? name)}</bdi>
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {records.map((record, at) => (
          <tr key={at}>
            <td class="quiet">{(first + at + 1).toLocaleString()}</td>
            {columns.map((name) => (
              <td key={name}>{Object.hasOwn(record, name) && <ExactValue of={record[name]} />}</td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

/** The fields of all records, if a table can hold them. */
function columnsOf(records: readonly unknown[], order: readonly string[] = []): readonly string[] | undefined {
  const names = new Set(order);
  for (const record of records) {
    if (typeof record !== "object" || record === null || Array.isArray(record)) return undefined;
    for (const name of Object.keys(record)) names.add(name);
    if (names.size > MAX_COLUMNS) return undefined;
  }
  return names.size > 0 ? [...names] : undefined;
}
