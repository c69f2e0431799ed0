/** Exact decimal numbers: 0.1 and 0.2 make 0.3. */

/** `units` divided by ten to the power of `places`. */
export interface Decimal {
  readonly units: bigint;
  readonly places: number;
}

export const ZERO: Decimal = { units: 0n, places: 0 };

const WHOLE = new Intl.NumberFormat();
const POINT = WHOLE.formatToParts(0.5).find(({ type }) => type === "decimal")?.value ?? ".";

export function isNumber(value: unknown): value is number | bigint {
  return typeof value === "number" || typeof value === "bigint";
}

/** Limit: the longest text that counts as a decimal number, as at the node. */
const MAX_TEXT = 96;

/** The value of a number, or of a text such as `-1250.00`. `007` has none. */
export function amountOf(value: unknown): Decimal | undefined {
  const isText = typeof value === "string" && value.length <= MAX_TEXT && /^-?(0|[1-9]\d*)(\.\d+)?$/.test(value);
  return isText || isNumber(value) ? decimalOf(value) : undefined;
}

export function compareDecimals(one: Decimal, other: Decimal): number {
  return Math.sign(Number(add(one, { ...other, units: -other.units }).units));
}

/** A float counts as its shortest spelling, which is what its author wrote. */
function decimalOf(value: number | bigint | string): Decimal {
  if (typeof value === "bigint" || Number.isSafeInteger(value)) return { units: BigInt(value), places: 0 };
  const [digits = "", exponent = "0"] = String(value).split("e");
  const [whole = "", fraction = ""] = digits.split(".");
  const places = fraction.length - Number(exponent);
  return widened({ units: BigInt(whole + fraction), places }, 0);
}

export function add(one: Decimal, other: Decimal): Decimal {
  const [left, right] = [widened(one, other.places), widened(other, one.places)];
  return { units: left.units + right.units, places: left.places };
}

/** Only for drawing and sorting. */
export function approximate({ units, places }: Decimal): number {
  return Number(`${units}e-${places}`);
}

/** As the API writes it, such as `-1250.5`. */
export function plainText({ units, places }: Decimal): string {
  const digits = String(units < 0n ? -units : units).padStart(places + 1, "0");
  const point = digits.length - places;
  return `${units < 0n ? "-" : ""}${digits.slice(0, point)}${places > 0 ? "." : ""}${digits.slice(point)}`;
}

/** Writes all its digits as the reader does, and at least `least` of them behind the point. */
export function writeDecimal(value: Decimal, least = 0): string {
  const { units, places } = widened(value, least);
  const [size, one] = [units < 0n ? -units : units, 10n ** BigInt(places)];
  const fraction = (size % one).toLocaleString(undefined, { useGrouping: false }).padStart(places, WHOLE.format(0));
  return `${units < 0n ? "-" : ""}${WHOLE.format(size / one)}${places > 0 ? POINT + fraction : ""}`;
}

function widened(value: Decimal, places: number): Decimal {
  return places > value.places ? { units: value.units * 10n ** BigInt(places - value.places), places } : value;
}
