import { type Found, csv, visible } from "minidlt/browser";
import { useState } from "preact/hooks";

import { href } from "../../browser/router.js";
import { amountText } from "../../formats/amounts.js";
import { clipped } from "../../formats/json.js";
import { privateEditOf } from "../../formats/keys.js";
import type { FieldContent } from "../../formats/record-fields.js";
import { useEditedRecords } from "../../operations/edited-records.js";
import { titleOf } from "../../operations/titles.js";
import { type Keys, useKeys } from "../../registry/keys.js";
import { useTypeFields } from "../../registry/record-types.js";
import { Mark } from "../../ui/notice.js";
import { RecordLink } from "../../ui/record-link.js";
import { SortHeading } from "../../ui/sort-heading.js";
import { Time } from "../../ui/time.js";
import { BlockLink, Json, Member } from "../../ui/values.js";
import { AUTHOR, type Order, type LedgerRow, valueAt } from "./rows.js";

/** The button for JSON, time, block and author. */
const FIXED = 4;
const LONGEST_CELL = 24;
const LONGEST_RECORD = 120;
/** The beginning of a hash is enough to know it again. */
const SHOWN_OF_HASH = 8;

interface TableProps {
  readonly rows: readonly LedgerRow[];
  readonly columns: readonly string[];
  /** The order of what is in the table, or `undefined` if it is as the node gave it. */
  readonly order: Order | undefined;
  readonly isNewestFirst: boolean;
  readonly sort: (column: Order["column"]) => void;
  readonly sortByTime: () => void;
}

export function Table({ rows, columns, order, isNewestFirst, sort, sortByTime }: TableProps) {
  // Most records are of no type, and public.
  const hasKinds = columns.length === 0 || rows.some(({ record, found }) => record !== undefined && isSpecial(found));
  const keys = useKeys();
  // Blocks follow each other in time.
  const time = order === undefined ? { column: "", isFalling: isNewestFirst } : undefined;
  return (
    <div class="table results">
      <table class="ledger">
        <thead>
          <tr>
            <th scope="col">
              <span class="unseen">As JSON</span>
            </th>
            <SortHeading order={time} sort={sortByTime}>
              Time
            </SortHeading>
            <SortHeading order={time} sort={sortByTime} class="calm">
              Block
            </SortHeading>
            <SortHeading order={order?.column === AUTHOR ? order : undefined} sort={() => sort(AUTHOR)} class="calm">
              Author
            </SortHeading>
            {hasKinds && <th scope="col">Content</th>}
            {columns.map((column) => (
              <SortHeading key={column} order={order?.column === column ? order : undefined} sort={() => sort(column)}>
                {column}
              </SortHeading>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <Line key={`${row.found.transaction.id}.${row.index}`} {...{ row, columns, hasKinds, keys }} />
          ))}
        </tbody>
      </table>
    </div>
  );
}

/** Whether there is more to say of its records than what they hold. */
function isSpecial({ transaction: { operation } }: Found): boolean {
  return (
    operation.record?.type !== undefined || (operation.private ?? operation.revise ?? operation.batch) !== undefined
  );
}

interface LineProps {
  readonly row: LedgerRow;
  readonly columns: readonly string[];
  readonly hasKinds: boolean;
  readonly keys: Keys;
}

function Line({ row, columns, hasKinds, keys }: LineProps) {
  const [isOpen, setOpen] = useState(false);
  const { found, record, edit, secret, isSuperseded, left } = row;
  const { id, author, operation, json } = found.transaction;
  const width = columns.length + Number(hasKinds);
  const isFailed = found.result.status === "failed";
  const part = edit ? { revise: [edit] } : secret ? { private: secret.terms } : operation;
  const title = () => titleOf(part, { keys });
  const fields = useTypeFields()((edit ?? secret?.terms ?? operation.record)?.type);
  const fieldAt = (column: string) => fields.flatMap((one) => [one, ...one.fields]).find(({ path }) => path === column);
  const recordsOf = useEditedRecords();
  const [edited] = isFailed ? [] : recordsOf({ author, operation: part, private: [secret ?? json] }, true);
  const what = () => (edited ? <RecordLink to={edited}>{title()}</RecordLink> : title());
  return (
    <>
      <tr>
        <td>
          <button
            type="button"
            class="plain"
            aria-expanded={isOpen}
            aria-label={`Transaction ${id.slice(0, 12)} as JSON`}
            onClick={() => setOpen(!isOpen)}
            title="As JSON"
          >
            {isOpen ? "▾" : "▸"}
          </button>
        </td>
        <td>
          <a href={href("transaction", secret?.private_id ?? id)}>
            <Time ms={found.created.getTime()} short />
          </a>
          {isFailed && (
            <div>
              <Mark tone="bad">failed</Mark>
            </div>
          )}
          {isSuperseded && (
            <div>
              <Mark tone="warn">superseded</Mark>
            </div>
          )}
        </td>
        <td class="calm">
          <BlockLink height={found.height} />
        </td>
        <td class="calm">
          <Member of={author} />
        </td>
        {record === undefined ? (
          <td colSpan={width} class="deed">
            <bdi>{what()}</bdi>
          </td>
        ) : (
          <>
            {(edit ?? privateEditOf(secret?.terms)) ? (
              <td class="edit">
                <bdi>{what()}</bdi>
              </td>
            ) : (
              hasKinds && (
                <td>
                  {(operation.record ?? operation.private)?.type ?? (operation.record && "Record")}{" "}
                  {operation.private && <Mark>private</Mark>}
                </td>
              )
            )}
            {columns.some((column) => csv.cellOf(valueAt(record, column)) !== "") ? (
              columns.map((column) => (
                <Cell key={column} field={fieldAt(column)} value={valueAt(record, column)} within={[record]} />
              ))
            ) : (
              // It has none of these fields.
              <td colSpan={Math.max(columns.length, 1)} class="words">
                <bdi>{clipped(record, LONGEST_RECORD)}</bdi>
              </td>
            )}
          </>
        )}
      </tr>
      {isOpen && (
        <tr>
          <td colSpan={FIXED + width}>
            <Json value={json} />
          </td>
        </tr>
      )}
      {left > 0 && (
        <tr>
          <td colSpan={FIXED + width} class="quiet">
            <a href={href("transaction", id)}>{left.toLocaleString()} more records</a> are in this transaction.
          </td>
        </tr>
      )}
    </>
  );
}

function Cell({ value, ...rest }: FieldContent) {
  const amount = amountText({ value, ...rest });
  if (amount) return <td class="amount">{visible(amount)}</td>;
  const text = csv.cellOf(value);
  const shown = /^[0-9a-f]{64}$/.test(text) ? SHOWN_OF_HASH : LONGEST_CELL;
  const isNumber = typeof value === "number" || typeof value === "bigint";
  const form = isNumber ? "amount" : text.includes(" ") ? "words" : "";
  return (
    <td class={form} title={text.length > LONGEST_CELL ? text : undefined}>
      <bdi>{text.length > LONGEST_CELL ? `${text.slice(0, shown)}…` : text}</bdi>
    </td>
  );
}
