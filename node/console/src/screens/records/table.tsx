import { visible } from "minidlt/browser";
import { type ComponentChildren, Fragment } from "preact";
import { useMemo } from "preact/hooks";

import { usePreference } from "../../browser/preferences.js";
import { go, href } from "../../browser/router.js";
import { alignmentOf, placesOf, unitOf } from "../../formats/amounts.js";
import { type RecordField, isLines } from "../../formats/record-fields.js";
import { counted, nameOf } from "../../formats/words.js";
import { numberOf } from "../../registry/main-fields.js";
import { VersionMark } from "../../registry/type-versions.js";
import { FieldValue } from "../../ui/field-value.js";
import { Mark } from "../../ui/notice.js";
import { SortButton, SortHeading } from "../../ui/sort-heading.js";
import { Time } from "../../ui/time.js";
import { sortedBy } from "../ledger/rows.js";
import { ColumnChooser } from "./column-chooser.js";
import { useFolding } from "./folding.js";
import type { List } from "./list.js";
import { mainColumns } from "./main-columns.js";
import type { RecordRow } from "./source.js";
import { type Column, requiredColumns, tableColumns, usualColumns } from "./table-columns.js";
import type { View } from "./view.js";

interface TableProps {
  readonly fields: readonly RecordField[];
  readonly list: List;
  readonly view: View;
  readonly show: (view: View) => void;
}

/** A row begins with the link to its record: the key, or else the time. */
export function RecordTable({ fields, list: { rows, wanted, scan }, view, show }: TableProps) {
  const type = { ...scan.source.type, fields };
  const offered = useMemo(() => tableColumns(type, rows), [fields, rows, rows.length]);
  const required = useMemo(() => requiredColumns(type, offered, rows), [offered]);
  const usual = useMemo(() => usualColumns(type, offered, rows), [offered]);
  const [chosen, choose] = usePreference(`columns ${nameOf(scan.source.user.identity)} ${type.name}`);
  // A link may sort by a column that its reader has not chosen.
  const columns = useMemo(
    () => offered.filter(({ id }) => [...required, view.sort, ...(chosen ?? usual)].includes(id)),
    [offered, chosen, view.sort],
  );

  const ids = columns.map(({ id }) => id);
  const [frame, folded] = useFolding(ids, mainColumns(fields, scan.source.type.keyed?.states?.field));
  const [by, isFalling] = [columns.find(({ id }) => id === view.sort), view.order !== undefined];
  const ordered = useMemo(() => (by ? sortedRows(rows, by, isFalling) : rows), [columns, by, isFalling]);
  // Blocks and progress draw the screen again several times a second.
  const table = useMemo(() => {
    const shown = ordered.slice(0, wanted);
    const all = columns.map(({ id, title, field, value }) => {
      const places = placesOf(field, shown.map(value));
      const cell = (row: RecordRow): ComponentChildren => {
        const { links, holders } = row.keyed ?? {};
        return <FieldValue {...{ field, places, links, holders }} value={value(row)} within={[row.content]} isBrief />;
      };
      // Ascending, descending, then unsorted.
      const next = id !== by?.id ? { sort: id } : isFalling ? {} : { sort: id, order: "descending" };
      const sort = () => show({ ...view, sort: undefined, order: undefined, ...next });
      const heading = { sort, order: id === by?.id ? { isFalling } : undefined, children: visible(title) };
      return {
        id,
        cell,
        heading,
        style: id === scan.source.type.keyed?.states?.field ? "record-state" : alignmentOf(field),
      };
    });
    const [kept, below] = [all.filter(({ id }) => !folded.includes(id)), all.filter(({ id }) => folded.includes(id))];
    const secondLine = (items: readonly ComponentChildren[]) =>
      items.length > 0 && (
        <tr class="folded small">
          <td colSpan={kept.length}>
            <div class="row">{items}</div>
          </td>
        </tr>
      );
    return (
      <table>
        <thead>
          <tr>
            {kept.map(({ id, heading, style }) => (
              <SortHeading key={id} class={style} {...heading} />
            ))}
          </tr>
          {secondLine(below.map(({ id, heading }) => <SortButton key={id} {...heading} />))}
        </thead>
        <tbody>
          {shown.map((row) => (
            <Fragment key={row.id}>
              <tr onClick={(event) => isPlainClick(event) && go(...row.path)}>
                <th scope="row">
                  <a href={href(...row.path)}>
                    {row.keyed ? (
                      <bdi>{visible(numberOf(type, row.keyed.key, row.content))}</bdi>
                    ) : (
                      <Time ms={row.created} short />
                    )}
                  </a>{" "}
                  {row.keyed?.cancelled && <Mark tone="bad">cancelled</Mark>}
                  {row.keyed?.superseded_by && <Mark tone="warn">superseded</Mark>}
                  {row.keyed && <VersionMark of={row.keyed} type={scan.source.type} />}
                </th>
                {kept.slice(1).map(({ id, cell, style }) => (
                  <td key={id} class={style}>
                    {style ? cell(row) : <div class="wrapped">{cell(row)}</div>}
                  </td>
                ))}
              </tr>
              {secondLine(
                below.map(({ id, heading, cell }) => (
                  <span key={id}>
                    <bdi class="quiet">{heading.children}</bdi> {cell(row)}
                  </span>
                )),
              )}
            </Fragment>
          ))}
        </tbody>
      </table>
    );
  }, [columns, ordered, wanted, view, folded]);
  const isPartial = by !== undefined && scan.state !== "complete";
  return (
    <>
      <p class={isPartial ? "notice warn" : "unseen"} aria-live="polite">
        {by && `Sorted by ${visible(by.title)}, ${isFalling ? "descending" : "ascending"}. `}
        {isPartial && `This covers only the ${counted(rows.length, "record")} read so far. `}
        {isPartial && scan.state === "paused" && "Add a filter to sort a whole selection."}
      </p>
      <ColumnChooser all={offered} shown={ids} required={required} choose={choose} />
      <div ref={frame} class="table" tabIndex={0} role="group" aria-label="Table of records">
        {table}
      </div>
    </>
  );
}

/** Amounts in different units cannot be compared, so each unit stays together. Lines sort by their number. */
export function sortedRows(rows: readonly RecordRow[], { field, value }: Column, isFalling: boolean) {
  const count = (row: RecordRow) => [value(row) ?? []].flat().length;
  const unit = (row: RecordRow) => (count(row) > 0 ? unitOf(field, [row.content]) : undefined);
  const ordered = sortedBy(rows, isLines(field) ? count : value, isFalling);
  return field?.unit ? sortedBy(ordered, unit, false) : ordered;
}

/** Neither on a link, nor the end of selecting a text. */
function isPlainClick({ target }: MouseEvent): boolean {
  return (target as Element).closest("a") === null && getSelection()?.isCollapsed !== false;
}
