/** A list of objects as a table, such as the lines of an invoice, or what an amendment changes in it. */

import { visible } from "minidlt/browser";
import type { FunctionComponent } from "preact";
import { useMemo, useState } from "preact/hooks";

import { alignmentOf, placesOf } from "../formats/amounts.js";
import { type LinePair, pairLines } from "../formats/differences.js";
import { isObject } from "../formats/json.js";
import { changesOf } from "../formats/keys.js";
import { type FieldContent, isLines, membersIn, namesIn } from "../formats/record-fields.js";
import { counted } from "../formats/words.js";
import { Checkbox } from "./inputs.js";
import "./line-table.css";
import { Mark } from "./notice.js";
import { usePage } from "./pager.js";

const PAGE = 50;
const TONES = { added: "good", changed: "warn", removed: "bad" } as const;

interface Sides {
  readonly before?: FieldContent;
  readonly after: FieldContent;
}

export function fitsLineTable({ before, after }: Sides): boolean {
  const lists = [before?.value, after.value].filter((value) => value !== undefined);
  return isLines(after.field) && lists.every(Array.isArray) && namesIn(lists.flat()) !== undefined;
}

/** The sides must pass `fitsLineTable`. `Value` draws a cell, and gets any further properties of its side. */
export function LineTable({
  after,
  before = after,
  Value,
}: Sides & { readonly Value: FunctionComponent<FieldContent> }) {
  const [old, next] = [(before.value ?? []) as readonly unknown[], (after.value ?? []) as readonly unknown[]];
  const pairs = useMemo(() => pairLines(old, next), [old, next]);
  const changed = pairs.filter(({ status }) => status !== "same");
  // Otherwise a change could hide on a later page.
  const [showsAll, showAll] = useState(before === after);
  const [shown, pager] = usePage(showsAll ? pairs : changed, PAGE);
  const valueIn = (line: unknown, name: string) =>
    isObject(line) && Object.hasOwn(line, name) ? line[name] : undefined;
  const names = Object.fromEntries((namesIn([...old, ...next]) ?? []).map((name) => [name, null]));
  const columns = membersIn(names, after.field?.fields ?? []).map((column) => {
    const values = shown.map(({ to }) => valueIn(next[to], column.name));
    return { ...column, places: placesOf(column.field, values) };
  });
  const cellsOf = ({ status, from, to }: LinePair) => {
    const changes = status === "changed" ? changesOf(old[from], next[to]) : [];
    return columns.map(({ name, field, places }) => {
      const cell = (side: FieldContent, line: unknown) => {
        const [value, within] = [valueIn(line, name), [line, ...(side.within ?? [])]];
        return value !== undefined && <Value {...side} {...{ field, value, within, places }} />;
      };
      const differs = changes.some((change) => change.field === name);
      return (
        <td key={name} class={alignmentOf(field)}>
          {(differs || status === "removed") && <del>{cell(before, old[from])}</del>}
          {differs ? <ins>{cell(after, next[to])}</ins> : status !== "removed" && cell(after, next[to])}
        </td>
      );
    });
  };
  return (
    <div class="stack line-table">
      <div class="table" tabIndex={0}>
        <table aria-label={visible(after.field?.title ?? "")}>
          <thead>
            <tr>
              <th scope="col">Line</th>
              {columns.map(({ name, title, field }) => (
                <th key={name} scope="col" class={alignmentOf(field)}>
                  <bdi>{visible(title)}</bdi>
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {shown.map((pair) => (
              <tr key={`${pair.from} ${pair.to}`}>
                <td class="quiet">
                  {(pair.status === "removed" ? pair.from : pair.to) + 1}{" "}
                  {pair.status !== "same" && <Mark tone={TONES[pair.status]}>{pair.status}</Mark>}
                </td>
                {cellsOf(pair)}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {pager}
      {before !== after && changed.length < pairs.length && (
        <Checkbox
          label={`Show ${counted(pairs.length - changed.length, "unchanged line")}`}
          checked={showsAll}
          set={showAll}
        />
      )}
    </div>
  );
}
