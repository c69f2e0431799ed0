/** Totals by month or by a field: a table, and a chart of one of its columns for each unit. */

import { visible } from "minidlt/browser";
import { useMemo } from "preact/hooks";

import { ZERO, approximate } from "../../formats/decimal.js";
import { clipped, isObject, textOf } from "../../formats/json.js";
import { wordsOf } from "../../ui/field-value.js";
import { usePage } from "../../ui/pager.js";
import { BarChart, ColumnChart } from "./chart.js";
import { type Group, MAX_GROUPS, type Sums, type Total } from "./sums.js";
import { COMMIT, COUNT, type Filter, type View, withFilters } from "./view.js";

/** Limits: groups on a page of the table, and months in the chart. */
const PAGE = 12;
const MONTHS = 60;
const LONGEST_NAME = 60;

const MONTH = new Intl.DateTimeFormat(undefined, { month: "short", year: "numeric", timeZone: "UTC" });

interface GroupsProps {
  readonly sums: Sums;
  readonly view: View;
  readonly show: (view: View) => void;
}

export function Groups({ sums, view, show }: GroupsProps) {
  const { fields, by, all, rest, isByMonth } = sums;
  const field = by === COMMIT ? undefined : by;
  const charted = fields.findIndex(({ path }) => path === (view.chart ?? fields[0]?.path));
  const units = sums.unitsOf(charted);
  const sizeOf = (total: Total, unit = units[0]!) =>
    charted < 0 ? total.count : approximate(total.sums[charted]?.get(unit) ?? ZERO);
  const groups = useMemo(() => {
    const compare = (one: Group, other: Group) =>
      isByMonth ? textOf(other.value).localeCompare(textOf(one.value)) : sizeOf(other) - sizeOf(one);
    return [...sums.groups.values()].sort(compare);
  }, [sums, charted]);
  const [shown, pager] = usePage(groups, PAGE);
  const nameOf = (value: unknown) => {
    if (value === undefined) return "None";
    return isByMonth ? MONTH.format(Date.parse(textOf(value))) : visible(clipped(wordsOf(field, value), LONGEST_NAME));
  };
  const cellsOf = (total: Total) => [
    <td class="amount">{total.count.toLocaleString()}</td>,
    ...fields.map((_, at) => (
      <td class="amount">
        {sums.unitsOf(at, total).map((unit) => (
          <div>{sums.write(at, unit, total)}</div>
        ))}
      </td>
    )),
  ];
  const narrow = (value: unknown) =>
    field && show(withFilters(view, field.path, filtersOf(field.path, textOf(value), isByMonth, view)));
  const drawn = isByMonth ? monthsOf(groups) : shown;
  const barsOf = (unit: string) =>
    drawn.map((group) => ({
      name: nameOf(group.value),
      size: sizeOf(group, unit),
      text: charted < 0 ? group.count.toLocaleString() : sums.write(charted, unit, group),
    }));
  const Chart = isByMonth ? ColumnChart : BarChart;
  const heading = isByMonth ? "Month" : visible(field?.title ?? "");
  const measure = (unit: string) => visible(`${fields[charted]?.title ?? "Records"}${unit && ` (${unit})`}`);
  return (
    <div class="groups">
      <div class="stack">
        <div class="table" tabIndex={0} role="group" aria-label={`Totals by ${heading}`}>
          <table>
            <thead>
              <tr>
                <th scope="col">{heading}</th>
                {[{ path: COUNT, title: "Records" }, ...fields].map(({ path, title }, at) => (
                  <th key={path} scope="col" class="amount">
                    <button
                      class="plain"
                      title="Show in the chart"
                      aria-pressed={at === charted + 1}
                      onClick={() => show({ ...view, chart: path })}
                    >
                      {visible(title)}
                    </button>
                  </th>
                ))}
              </tr>
            </thead>
            <tbody>
              {shown.map(({ value, ...total }) => (
                <tr key={textOf(value)}>
                  <td>
                    {field && value !== undefined && !isObject(value) && !Array.isArray(value) ? (
                      <button class="plain" title="Show only these" onClick={() => narrow(value)}>
                        {nameOf(value)}
                      </button>
                    ) : (
                      <bdi>{nameOf(value)}</bdi>
                    )}
                  </td>
                  {cellsOf(total)}
                </tr>
              ))}
            </tbody>
            <tfoot>
              {rest.count > 0 && (
                <tr>
                  <td>Beyond the first {MAX_GROUPS.toLocaleString()} values</td>
                  {cellsOf(rest)}
                </tr>
              )}
              <tr>
                <td>Total</td>
                {cellsOf(all)}
              </tr>
            </tfoot>
          </table>
        </div>
        {pager}
      </div>
      {drawn.length > 0 &&
        units.map((unit) => (
          <Chart key={unit} title={`${measure(unit)} by ${isByMonth ? "month" : heading}`} bars={barsOf(unit)} />
        ))}
    </div>
  );
}

/** The last months in their order, with those between them that have no records. The groups begin with the newest. */
function monthsOf(groups: readonly Group[]): readonly Group[] {
  const known = new Map(groups.flatMap((group) => (typeof group.value === "string" ? [[group.value, group]] : [])));
  const [newest, oldest = ""] = [[...known.keys()].at(0), [...known.keys()].at(-1)];
  if (newest === undefined) return [];
  const months: Group[] = [];
  for (const day = new Date(newest); months.length < MONTHS; day.setUTCMonth(day.getUTCMonth() - 1)) {
    const value = day.toISOString().slice(0, 7);
    months.unshift(known.get(value) ?? { value, count: 0, sums: [] });
    if (value === oldest) break;
  }
  return months;
}

/** The filters that find the records of a group. Bounds within a month stay. */
function filtersOf(field: string, text: string, isMonth: boolean, { filters }: View): readonly Filter[] {
  if (!isMonth) return [{ field, test: "eq", text }];
  const last = new Date(text);
  last.setUTCMonth(last.getUTCMonth() + 1, 0);
  const bound = (test: "ge" | "le", day: string) =>
    filters.find((one) => one.field === field && one.test === test && one.text.startsWith(text)) ?? {
      field,
      test,
      text: day,
    };
  return [bound("ge", `${text}-01`), bound("le", last.toISOString().slice(0, 10))];
}
