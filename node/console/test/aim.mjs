// Speed depends on the machine and its load, so a missed aim fails no test.

/** Prints a figure beside the most that it should be, in the same form as the benchmarks in Rust. */
export function reportAim(t, name, { figure, most }) {
  const verdict = figure <= most ? "met" : "missed";
  t.diagnostic(`AIM ${verdict}: ${name}: ${figure} (at most ${most})`);
}
