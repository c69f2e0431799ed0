import { enumerate } from "../../formats/words.js";

const NUMBER = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 });
const TENTHS = new Intl.NumberFormat("en", { maximumFractionDigits: 1 });
const WHOLE = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });
const SECONDS = new Intl.NumberFormat("en", { maximumSignificantDigits: 2 });

/** Writes transactions a second at a scale, whose steps may be small. */
export const writeStep = (value: number) => `${NUMBER.format(value)}/s`;

/** Writes transactions a second for people. */
export function writeRate(value: number): string {
  if (value > 0 && value < 0.1) return "under 0.1";
  return (value < 10 ? TENTHS : WHOLE).format(value);
}

/** Writes seconds. */
export const writeTime = (value: number) => `${SECONDS.format(value)} s`;

/** Writes `a, b and c`, of many only the first. */
export function listed(names: readonly string[], most = 3): string {
  const shown = names.length > most ? [...names.slice(0, most - 1), `${names.length - most + 1} others`] : names;
  return enumerate(shown);
}
