/** Records that a person is about to sign: some at a time, and in the end all of them. */

import { visible } from "minidlt/browser";
import { useMemo, useState } from "preact/hooks";

import { alignmentOf } from "../formats/amounts.js";
import { type RecordField, isLines, membersIn, namesIn } from "../formats/record-fields.js";
import { useTypeFields } from "../registry/record-types.js";
import { usePage } from "../ui/pager.js";
import { Json } from "../ui/values.js";
import { ExactValue } from "./exact-value.js";
import "./records.css";

/** How many are drawn at once. */
const PAGE = 50;

type Fields = Readonly<Record<string, unknown>>;

interface RecordsProps {
  readonly of: readonly unknown[];
  /** The columns of the table from which they are, in their order. */
  readonly columns?: readonly string[];
  /** Their type, or else its fields, for titles and units. */
  readonly type?: string | undefined;
  readonly fields?: readonly RecordField[] | undefined;
}

export function Records({ of: records, columns: order, type, fields: given }: RecordsProps) {
  const fieldsOf = useTypeFields();
  const fields = given ?? fieldsOf(type);
  const [shown, pager, first] = usePage(records, PAGE);
  const [isJson, setJson] = useState(false);
  const columns = useMemo(() => namesIn(records, order), [records]);
  const hasLines = fields.some((field) => isLines(field) && namesIn(shown)?.includes(field.name) === true);
  return (
    <div class="stack">
      {/* Each page begins at its top. */}
      <div key={first} class="records" tabIndex={0} role="group" aria-label="Records">
        {isJson ? (
          <Json value={records.length === 1 ? shown[0] : shown} />
        ) : records.length === 1 ? (
          <ExactValue value={shown[0]} fields={fields} />
        ) : columns && !hasLines ? (
          <Table columns={columns} fields={fields} records={shown as readonly Fields[]} first={first} />
        ) : (
          <ol class="stack" start={first + 1}>
            {shown.map((record, at) => (
              <li key={at}>
                <ExactValue value={record} fields={fields} />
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
  const members = membersIn(Object.fromEntries(columns.map((name) => [name, null])), fields);
  const headings = columns.flatMap((name) => members.filter((one) => one.name === name));
  return (
    <table>
      <thead>
        <tr>
          <th scope="col">Record</th>
          {headings.map(({ name, title, field }) => (
            <th key={name} scope="col" class={alignmentOf(field)}>
              <bdi>{visible(title)}</bdi>
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {records.map((record, at) => (
          <tr key={at}>
            <td class="quiet">{(first + at + 1).toLocaleString()}</td>
            {headings.map(({ name, field }) => (
              <td key={name} class={alignmentOf(field)}>
                {Object.hasOwn(record, name) && <ExactValue field={field} value={record[name]} within={[record]} />}
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}
