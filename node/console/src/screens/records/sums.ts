/** The exact totals of records, all together and in groups. Different units are never added together. */

import { visible } from "minidlt/browser";

import { CURRENCIES, quantityOf, unitOf, writeAmount } from "../../formats/amounts.js";
import { type Decimal, ZERO, add } from "../../formats/decimal.js";
import { textOf } from "../../formats/json.js";
import type { RecordField } from "../../formats/record-fields.js";
import { instantOf } from "../../ui/field-value.js";
import { valueAt } from "../ledger/rows.js";
import { isDated } from "./columns.js";
import type { RecordRow } from "./source.js";
import { COMMIT } from "./view.js";

/** Limit: the records with further values are one group, `rest`. */
export const MAX_GROUPS = 10_000;
/** Limit: most units of one field that get a total. */
export const MAX_UNITS = 200;

export interface Total {
  count: number;
  /** One for each field, by unit. */
  readonly sums: readonly Map<string, Decimal>[];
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
  /** Amounts in further units than `MAX_UNITS`. */
  excess = 0;

  constructor(
    readonly fields: readonly RecordField[],
    readonly by: RecordField | typeof COMMIT | undefined,
    /** They split the totals of fields that name neither a unit nor an asset. */
    readonly currencies: readonly RecordField[] = [],
  ) {
    [this.all, this.rest] = [this.#nothing(), this.#nothing()];
  }

  get isByMonth(): boolean {
    return this.by === COMMIT || (this.by !== undefined && isDated(this.by));
  }

  add(rows: readonly RecordRow[]): void {
    for (const row of rows) {
      const totals = this.by === undefined ? [this.all] : [this.all, this.#groupOf(row, this.by)];
      for (const total of totals) total.count++;
      const currency = this.currencies.map(({ path }) => textOf(valueAt(row.content, path) ?? "")).join("/");
      this.fields.forEach((field, at) => {
        const [value, units] = [valueAt(row.content, field.path), this.all.sums[at]!];
        const amount = quantityOf(field, value);
        const asset = field.asset ? textOf(valueAt(row.content, field.asset) ?? "") : currency;
        const unit = field.unit ? unitOf(field, [row.content]) : asset;
        if (!amount) this.skipped += Number((value ?? "") !== "");
        else if (units.size >= MAX_UNITS && !units.has(unit)) this.excess++;
        else for (const { sums } of totals) sums[at]!.set(unit, add(sums[at]!.get(unit) ?? ZERO, amount));
      });
    }
  }

  /** The units that a total has in the field at this position. There is at least one, which may be empty. */
  unitsOf(at: number, { sums } = this.all): readonly string[] {
    return sums[at]?.size ? [...sums[at].keys()].sort() : [""];
  }

  write(at: number, unit: string, { sums } = this.all): string {
    const [field, places] = [this.fields[at], this.all.sums[at]?.get(unit)?.places];
    const text = writeAmount(field, sums[at]?.get(unit) ?? ZERO, field?.unit ? unit : "", places);
    // A number beside a currency need not be money.
    return visible(field?.unit || !unit ? text : `${text} (${unit})`);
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
    return { count: 0, sums: this.fields.map(() => new Map<string, Decimal>()) };
  }
}

/** The fields that look like a currency, by their name or by their values in these rows. */
export function currencyFields(fields: readonly RecordField[], rows: readonly RecordRow[]): readonly RecordField[] {
  return fields.filter(({ path, title }) => {
    const values = rows.map(({ content }) => valueAt(content, path)).filter(Boolean);
    return /currency|ccy/i.test(path + title) || (values.length > 0 && values.every((one) => CURRENCIES.has(one)));
  });
}

/** The date that reads in UTC as this moment does on the reader's clock. */
export function localTime(ms: number): Date {
  return new Date(ms - new Date(ms).getTimezoneOffset() * 60_000);
}
