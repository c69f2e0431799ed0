/** The exact totals of records, all together and in groups. */

import { type Decimal, ZERO, add } from "../../formats/decimal.js";
import { textOf } from "../../formats/json.js";
import type { RecordField } from "../../formats/record-fields.js";
import { instantOf, quantityOf } from "../../ui/field-value.js";
import { valueAt } from "../ledger/rows.js";
import { isDated } from "./columns.js";
import type { RecordRow } from "./source.js";
import { COMMIT } from "./view.js";

/** Limit: the records with further values are one group, `rest`. */
export const MAX_GROUPS = 10_000;

export interface Total {
  count: number;
  /** One for each field. */
  readonly sums: Decimal[];
}

export interface Group extends Total {
  /** What its records have in common. A month is written `2026-08`. `undefined` if they lack the field. */
  readonly value: unknown;
}

export class Sums {
  readonly all: Total;
  readonly rest: Total;
  readonly groups = new Map<string, Group>();
  /** Values that are no numbers, as records from before a change of the schema may have. */
  skipped = 0;

  constructor(
    readonly fields: readonly RecordField[],
    readonly by: RecordField | typeof COMMIT | undefined,
  ) {
    [this.all, this.rest] = [this.#nothing(), this.#nothing()];
  }

  get isByMonth(): boolean {
    return this.by === COMMIT || (this.by !== undefined && isDated(this.by));
  }

  add(rows: readonly RecordRow[]): void {
    for (const row of rows) {
      const values = this.fields.map(({ path }) => valueAt(row.content, path));
      const numbers = values.map((value, at) => quantityOf(this.fields[at], value));
      this.skipped += values.filter((value, at) => !numbers[at] && (value ?? "") !== "").length;
      for (const total of this.by === undefined ? [this.all] : [this.all, this.#groupOf(row, this.by)]) {
        total.count++;
        numbers.forEach((number, at) => (total.sums[at] = add(total.sums[at] ?? ZERO, number ?? ZERO)));
      }
    }
  }

  #groupOf({ content, created }: RecordRow, by: RecordField | typeof COMMIT): Total {
    const written = by === COMMIT ? undefined : (valueAt(content, by.path) ?? undefined);
    // The table shows times on the reader's clock.
    const ms = by === COMMIT ? created : by.kind === "time" ? instantOf(written) : NaN;
    const own = Number.isNaN(ms) ? written : localTime(ms).toISOString();
    const value = this.isByMonth ? /^\d{4}-(?:0[1-9]|1[0-2])/.exec(textOf(own))?.[0] : own === "" ? undefined : own;
    const key = `${typeof value} ${textOf(value)}`;
    if (!this.groups.has(key) && this.groups.size < MAX_GROUPS) this.groups.set(key, { value, ...this.#nothing() });
    return this.groups.get(key) ?? this.rest;
  }

  #nothing(): Total {
    return { count: 0, sums: this.fields.map(() => ZERO) };
  }
}

/** The date that reads in UTC as this moment does on the reader's clock. */
export function localTime(ms: number): Date {
  return new Date(ms - new Date(ms).getTimezoneOffset() * 60_000);
}
