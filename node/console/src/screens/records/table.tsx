import { visible } from "minidlt/browser";
import { useMemo } from "preact/hooks";

import { go, href } from "../../browser/router.js";
import type { RecordField } from "../../formats/record-fields.js";
import { FieldValue, isQuantity, quantityOf } from "../../ui/field-value.js";
import { Mark } from "../../ui/notice.js";
import { Time } from "../../ui/time.js";
import { valueAt } from "../ledger/rows.js";
import type { RecordRow } from "./source.js";

/** Limit: a number with more digits behind the point does not lengthen the others of its column. */
const MOST_PLACES = 6;

interface TableProps {
  readonly columns: readonly RecordField[];
  readonly rows: readonly RecordRow[];
  /** How many of them. */
  readonly count: number;
  readonly isKeyed: boolean;
}

/** A row begins with the link to its record: the key, or else the time. */
export function RecordTable({ columns, rows, count, isKeyed }: TableProps) {
  // Blocks and progress draw the screen again several times a second.
  return useMemo(() => {
    const shown = rows.slice(0, count);
    // One key field is the link. Several have their own columns beside it.
    const [key, ...moreKeys] = columns.filter(({ isKey }) => isKey);
    const sole = moreKeys.length === 0 ? key : undefined;
    const fields = columns.filter((field) => field !== sole);
    const places = fields.map((field) => (isQuantity(field) ? placesOf(shown, field) : undefined));
    const hasPrivate = shown.some(({ keyed }) => keyed?.holders);
    const classOf = (field: RecordField) => (isQuantity(field) ? "amount" : undefined);
    return (
      <div class="table" tabIndex={0} role="group" aria-label="Table of records">
        <table>
          <thead>
            <tr>
              <th scope="col">{isKeyed ? visible(sole?.title ?? "Key") : "Committed"}</th>
              {fields.map((field) => (
                <th key={field.path} scope="col" class={classOf(field)}>
                  <bdi>{visible(field.title)}</bdi>
                </th>
              ))}
              <th scope="col">{isKeyed ? "Owner" : "Submitted by"}</th>
              {hasPrivate && <th scope="col">Visible to</th>}
            </tr>
          </thead>
          <tbody>
            {shown.map(({ id, path, content, keyed, author, created }) => (
              <tr key={id} onClick={(event) => isPlainClick(event) && go(...path)}>
                <th scope="row">
                  <a href={href(...path)}>{keyed ? <bdi>{visible(keyed.key)}</bdi> : <Time ms={created} short />}</a>{" "}
                  {keyed?.cancelled && <Mark tone="bad">cancelled</Mark>}
                  {keyed?.superseded_by && <Mark tone="warn">superseded</Mark>}
                </th>
                {fields.map((field, at) => (
                  <td key={field.path} class={classOf(field)}>
                    <FieldValue
                      field={field}
                      value={valueAt(content, field.path)}
                      links={keyed?.links}
                      holders={keyed?.holders}
                      places={places[at]}
                      isBrief
                    />
                  </td>
                ))}
                <td class="quiet">{keyed?.owner ?? author.organisation}</td>
                {hasPrivate && (
                  <td class="quiet">{keyed?.holders?.concat(keyed.readers ?? []).join(", ") ?? "all members"}</td>
                )}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    );
  }, [columns, rows, count]);
}

function placesOf(rows: readonly RecordRow[], field: RecordField): number {
  const all = rows.map(({ content }) => quantityOf(field, valueAt(content, field.path))?.places ?? 0);
  return Math.max(0, ...all.filter((places) => places <= MOST_PLACES));
}

/** Neither on a link, nor the end of selecting a text. */
function isPlainClick({ target }: MouseEvent): boolean {
  return (target as Element).closest("a") === null && getSelection()?.isCollapsed !== false;
}
