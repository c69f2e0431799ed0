/** The one period of a book's screen. A dated book counts by value date, unless the person asks for the time of booking. */

import type { api } from "minidlt/browser";

import { dayOf } from "../../formats/days.js";
import { DAY_INPUT, InputField } from "../../ui/inputs.js";
import { Mark } from "../../ui/notice.js";

/** Days are in UTC, and empty if they are open. */
export interface Period {
  readonly first: string;
  readonly last: string;
  readonly isByValueDate: boolean;
}

export const WHOLE: Period = { first: "", last: "", isByValueDate: true };

/** What a query needs. It has no `until` beside a `valueDate`. */
export interface Bounds {
  readonly since: string | undefined;
  readonly until: string | undefined;
  readonly valueDate: string | undefined;
}

export function boundsOf({ first, last, isByValueDate }: Period): Bounds {
  const since = first || undefined;
  if (!isByValueDate || !(first || last)) return { since, until: last || undefined, valueDate: undefined };
  // No movement has a value date in the future.
  return { since, until: undefined, valueDate: last || dayOf(Date.now()) };
}

interface PeriodControlProps {
  readonly period: Period;
  readonly set: (period: Period) => void;
  readonly hasValueDates: boolean;
  /** Holdings have only an end. */
  readonly hasStart: boolean;
}

export function PeriodControl({ period, set, hasValueDates, hasStart }: PeriodControlProps) {
  const { first, last, isByValueDate } = period;
  const byBooking = hasStart ? "Last day, in UTC" : "At the end of this day, in UTC";
  return (
    <div class="row period" role="group" aria-label="Period">
      {hasStart && (
        <InputField
          label={isByValueDate ? "From value date" : "First day, in UTC"}
          {...DAY_INPUT}
          value={first}
          set={(first) => set({ ...period, first })}
        />
      )}
      <InputField
        label={isByValueDate ? "Through value date" : byBooking}
        {...DAY_INPUT}
        value={last}
        set={(last) => set({ ...period, last })}
      />
      {hasValueDates && (
        <button class="plain small" onClick={() => set({ ...period, isByValueDate: !isByValueDate })}>
          Count by {isByValueDate ? "time of booking" : "value date"} instead
        </button>
      )}
    </div>
  );
}

interface CountingProps {
  readonly of: Pick<api.Balances, "value_date" | "final">;
  readonly entry: api.Book;
  readonly until: string | undefined;
}

/** Says how the figures of a dated book are counted, and whether they can still change. */
export function Counting({ of: page, entry, until }: CountingProps) {
  if (!entry.dated) return null;
  if (page.value_date) {
    return (
      <p role="status">
        By value date {page.value_date}:{" "}
        <Mark tone={page.final ? "good" : "warn"}>{page.final ? "final" : "not final"}</Mark>
      </p>
    );
  }
  return (
    <p role="status" class="quiet small">
      {until
        ? `By time of booking, through ${until}. What was booked later is left out, whatever its value date.`
        : "All that is booked so far, whatever its value date."}
    </p>
  );
}
