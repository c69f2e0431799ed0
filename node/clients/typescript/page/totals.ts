/** Adds up numbers as the decimals that they are written as, and each record once. */

/** Limit: most names and numbers that are remembered, for later revisions to replace. Beyond it, there are no totals. */
const MAX_REMEMBERED = 2_000_000;

export type Numbers = readonly (readonly [field: string, value: number | bigint])[];

export class Total {
  /** How many records have a number in this field. */
  count = 0;
  #units = 0n;
  #decimals = 0;

  add(value: number | bigint, times: 1 | -1): void {
    const [digits = "", exponent = "0"] = String(value).split("e");
    const [whole = "", fraction = ""] = digits.split(".");
    const decimals = fraction.length - Number(exponent);
    const most = Math.max(decimals, this.#decimals);
    const added = BigInt(times) * BigInt(whole + fraction) * 10n ** BigInt(most - decimals);
    this.#units = this.#units * 10n ** BigInt(most - this.#decimals) + added;
    this.#decimals = most;
    this.count += times;
  }

  toString(): string {
    const sign = this.#units < 0n ? "-" : "";
    const digits = `${this.#units}`.slice(sign.length).padStart(this.#decimals + 1, "0");
    const point = digits.length - this.#decimals;
    return `${sign}${digits.slice(0, point)}.${digits.slice(point)}`.replace(/\.?0*$/, "");
  }
}

export class Totals {
  /** How many records count. */
  count = 0;
  readonly byField = new Map<string, Total>();
  readonly #last = new Map<string, Numbers>();
  #remembered = 0;

  get areWhole(): boolean {
    return this.#remembered <= MAX_REMEMBERED;
  }

  /** Counts a revision in the place of the one before it. A record that has ended has no `numbers`. */
  add(name: string | null, numbers: Numbers | undefined): void {
    if (!this.areWhole) return;
    this.#count(numbers, 1);
    if (name === null) return;
    const before = this.#last.get(name);
    this.#count(before, -1);
    if (numbers) this.#last.set(name, numbers);
    else this.#last.delete(name);
    this.#remembered += (numbers ? numbers.length + 1 : 0) - (before ? before.length + 1 : 0);
  }

  #count(numbers: Numbers | undefined, times: 1 | -1): void {
    if (numbers === undefined) return;
    this.count += times;
    for (const [field, value] of numbers) {
      if (!this.byField.has(field)) this.byField.set(field, new Total());
      this.byField.get(field)?.add(value, times);
    }
  }
}
