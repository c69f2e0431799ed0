/** How many records a selection has, and what their numbers add up to. No sum is shown before all are counted. */

import { visible } from "minidlt/browser";
import { useLayoutEffect, useMemo, useRef } from "preact/hooks";

import { isQuantity } from "../../formats/amounts.js";
import type { RecordField } from "../../formats/record-fields.js";
import { counted } from "../../formats/words.js";
import { isIncomplete } from "../../ledger/gaps.js";
import { GapNotice } from "../../ui/gap-notice.js";
import { Notice } from "../../ui/notice.js";
import { useObservable } from "../../ui/observable.js";
import { isDated } from "./columns.js";
import { Groups } from "./groups.js";
import type { List } from "./list.js";
import { MoreTotals } from "./more-totals.js";
import { Scan } from "./scan.js";
import { supersededInWords } from "./source.js";
import { MAX_UNITS, Sums, currencyFields } from "./sums.js";
import { optionalTotals, totalledFields } from "./totalled.js";
import { COMMIT, type View, withoutCancelled } from "./view.js";

/** Limit: about so many records are read without being asked for. */
const AUTOMATIC = 20_000;

interface TotalsProps {
  readonly list: List;
  readonly columns: readonly RecordField[];
  readonly view: View;
  readonly show: (view: View) => void;
}

export function Totals({ list, columns, view, show }: TotalsProps) {
  const singles = columns.filter(({ isList }) => !isList);
  const others = singles.filter((field) => !isQuantity(field));
  const currencies = useMemo(() => currencyFields(others, list.rows), [columns, list.rows, list.rows.length]);
  const fields = totalledFields(singles, currencies, view.totals);
  const keys = singles.filter(({ isKey }) => isKey);
  const groupings = others.filter((field) => !(field.isKey && keys.length === 1));
  const by = view.by === COMMIT ? COMMIT : singles.find(({ path }) => path === view.by);
  const { sums, scan } = useSums(list, fields, by, currencies);
  const { state, gaps, superseded } = scan ?? list.scan;
  const isComplete = sums !== undefined && state === "complete";
  return (
    <section class="card totals" aria-label="Totals" aria-busy={list.isPending || state === "reading"}>
      <div class="head">
        {isComplete ? (
          <dl>
            <Figure
              title={isIncomplete(gaps) ? "Records (incomplete)" : "Records"}
              texts={[sums.all.count.toLocaleString()]}
            />
            {fields.map(({ path, title }, at) => (
              <Figure key={path} title={title} texts={sums.unitsOf(at).map((unit) => sums.write(at, unit))} isSum />
            ))}
          </dl>
        ) : (
          <Progress scan={scan} isWaiting={list.scan.state === "reading"} again={list.again} />
        )}
        <label>
          <span class="unseen">Group totals</span>
          <select
            value={by === undefined ? "" : view.by}
            onChange={({ currentTarget }) => show({ ...view, by: currentTarget.value })}
          >
            <option value="">No grouping</option>
            {[...new Set([...groupings, ...(typeof by === "object" ? [by] : [])])].map((field) => (
              <option key={field.path} value={field.path}>
                By {isDated(field) && "month: "}
                {visible(field.title)}
              </option>
            ))}
            <option value={COMMIT}>By month: {list.scan.source.type.keyed ? "last change" : "committed"}</option>
          </select>
        </label>
      </div>
      <MoreTotals fields={optionalTotals(singles, currencies)} view={view} show={show} />
      <p class="unseen" role="status">
        {isComplete && !list.isPending && counted(sums.all.count, "record")}
      </p>
      {isComplete && superseded > 0 && (
        <Notice tone="warn">These totals include {supersededInWords(superseded)}.</Notice>
      )}
      <GapNotice of={gaps} subject="The table and its totals" />
      {isComplete && sums.skipped > 0 && (
        <Notice tone="warn">
          These totals exclude {counted(sums.skipped, "value")} that{" "}
          {sums.skipped === 1 ? "is not a number" : "are not numbers"}.
        </Notice>
      )}
      {isComplete && sums.excess > 0 && (
        <Notice tone="warn">Only the first {MAX_UNITS} units have a total. Add a filter.</Notice>
      )}
      {isComplete && sums.groups.size > 0 && <Groups key={view.by} sums={sums} view={view} show={show} />}
    </section>
  );
}

/** Adds up the rows of a list that is complete, and else reads them all, as of the same block. */
function useSums(
  list: List,
  fields: readonly RecordField[],
  by: Sums["by"],
  currencies: readonly RecordField[],
): { sums?: Sums; scan?: Scan } {
  const isComplete = list.scan.state === "complete";
  // The first rows come first.
  const ready = useRef<Scan>(undefined);
  if (list.scan.state === "paused" && list.rows.length >= list.wanted) ready.current = list.scan;
  const isReady = ready.current === list.scan;
  const paths = JSON.stringify([typeof by === "object" ? by.path : by, ...fields.map(({ path }) => path)]);
  const made = useMemo(() => {
    const sums = new Sums(fields, by, currencies);
    if (isComplete) {
      sums.add(list.rows.filter(({ keyed }) => !keyed?.cancelled));
      return { sums };
    }
    if (!isReady) return {};
    const { user, type } = list.scan.source;
    const selection = withoutCancelled(list.scan.source.selection);
    return { sums, scan: new Scan({ user, type, selection, height: list.scan.height }, (rows) => sums.add(rows)) };
  }, [list.scan, isComplete, isReady, paths]);
  const { scan } = made;
  useObservable(scan);
  useLayoutEffect(() => {
    scan?.read(() => scan.cost > AUTOMATIC);
    return () => scan?.end();
  }, [scan]);
  return made;
}

function Figure({ title, texts, isSum }: { readonly title: string; readonly texts: string[]; readonly isSum?: true }) {
  return (
    <div class={texts.length > 1 ? "amount" : undefined}>
      <dt class="small">
        <bdi>{visible(title)}</bdi>
        {isSum && !/total/i.test(title) && ", total"}
      </dt>
      {texts.map((text) => (
        <dd class="number">{text}</dd>
      ))}
    </div>
  );
}

function Progress(given: { readonly scan: Scan | undefined; readonly isWaiting: boolean; readonly again: () => void }) {
  const { scan, isWaiting, again } = given;
  if (scan === undefined) {
    return <p class="quiet loading">{isWaiting ? "Calculating …" : "Totals appear when the search is complete."}</p>;
  }
  const { state, count, error } = scan;
  return (
    <div class="row">
      <p class={state === "failed" ? "notice bad" : "quiet"} role={state === "failed" ? "alert" : undefined}>
        {state === "reading" && `Calculating … ${counted(count, "record")} so far.`}
        {state === "paused" && `At least ${counted(count, "record")}. Calculating totals may take a while.`}
        {state === "failed" && `Could not calculate totals. ${error?.message}`}
      </p>
      {/* One button, so that it keeps the focus. */}
      <button onClick={() => (state === "failed" ? again() : state === "reading" ? scan.pause() : scan.read())}>
        {state === "failed" ? "Try again" : state === "reading" ? "Stop" : "Calculate totals"}
      </button>
    </div>
  );
}
