/** Which records of a type are shown and how they are added up, as the address keeps it. */

import { useMemo, useState } from "preact/hooks";

import { type Path, currentPath, href } from "../../browser/router.js";

export const TESTS = { eq: "is", begins: "begins with", contains: "contains", ge: "from", le: "up to" };

export interface Filter {
  readonly field: string;
  readonly test: keyof typeof TESTS;
  readonly text: string;
}

/** Which records. */
export interface Selection {
  readonly filters: readonly Filter[];
  readonly owner?: string | undefined;
  /** As they were at the end of this day of the reader, such as `2026-08-31`. */
  readonly day?: string | undefined;
  /** Also those that are cancelled. */
  readonly cancelled?: "too" | undefined;
}

export interface View extends Selection {
  /** The fields that the user wants totalled besides the usual ones. */
  readonly totals?: readonly string[];
  /** What totals are grouped by: a field, or `COMMIT`. Dates count by month. */
  readonly by?: string | undefined;
  /** The field whose sums the chart shows, or `COUNT`. */
  readonly chart?: string | undefined;
  /** The column that the table is sorted by: ascending, unless there is an `order`. */
  readonly sort?: string | undefined;
  readonly order?: string | undefined;
}

export const COMMIT = "_commit";
export const COUNT = "_count";

const SINGLES = ["owner", "day", "cancelled", "by", "chart", "sort", "order"] as const;

/** Such as `where/kg/ge/500/day/2026-08-31/by/product`. */
export function pathOf(view: View): Path {
  return [
    ...view.filters.flatMap(({ field, test, text }) => ["where", field, test, text]),
    ...(view.totals ?? []).flatMap((field) => ["total", field]),
    ...SINGLES.flatMap((name) => (view[name] ? [name, view[name]] : [])),
  ];
}

/** What it does not know, it leaves out. */
export function viewOf(path: Path): View {
  const parts = [...path];
  const next = () => parts.shift() ?? "";
  const filters: Filter[] = [];
  const totals: string[] = [];
  const singles = new Map<string, string>();
  while (parts.length > 0) {
    const name = next();
    if (name === "total") {
      totals.push(next());
      continue;
    }
    if (name !== "where") {
      singles.set(name, next());
      continue;
    }
    const [field, test, text] = [next(), next(), next()];
    if (field !== "" && Object.hasOwn(TESTS, test)) filters.push({ field, test: test as Filter["test"], text });
  }
  const [owner, day = "", cancelled, by, chart, sort, order] = SINGLES.map((name) => singles.get(name) || undefined);
  return {
    filters,
    owner,
    day: Number.isNaN(endOf(day)) ? undefined : day,
    cancelled: cancelled ? "too" : undefined,
    totals,
    by,
    chart,
    sort,
    order,
  };
}

/** The last millisecond of a day of the reader. */
export function endOf(day: string): number {
  return /^\d{4}-\d\d-\d\d$/.test(day) ? Math.max(0, Date.parse(`${day}T23:59:59.999`)) : NaN;
}

export function isFiltered({ filters, owner, day }: Selection): boolean {
  return filters.length > 0 || owner !== undefined || day !== undefined;
}

/** Totals and workbooks have no way to mark a cancelled record, so they leave it out. */
export function withoutCancelled(selection: Selection): Selection {
  return { ...selection, cancelled: undefined };
}

/** Puts these filters in place of a field's. */
export function withFilters(view: View, field: string, filters: readonly Filter[]): View {
  return { ...view, filters: [...view.filters.filter((filter) => filter.field !== field), ...filters] };
}

/** The view that the address names, and a function that shows another one. The focus and the page stay where they are. */
export function useView(type: string): [view: View, show: (view: View) => void] {
  const [, setRound] = useState(0);
  const view = useMemo(() => viewOf(currentPath().slice(2)), [location.hash]);
  const show = (view: View) => {
    const address = href("records", type, ...pathOf(view));
    if (address !== location.hash) history.pushState(null, "", address);
    setRound((round) => round + 1);
  };
  return [view, show];
}
