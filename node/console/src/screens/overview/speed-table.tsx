import { clock } from "../../ui/time.js";
import type { Point } from "./activity.js";
import { writeRate, writeTime } from "./words.js";

const ROWS = 12;

/** The numbers of the charts, put together to a few rows. */
export function SpeedTable({ points }: { readonly points: readonly Point[] }) {
  const size = Math.max(1, Math.ceil(points.length / ROWS));
  const parts = Array.from({ length: Math.ceil(points.length / size) }, (_, at) =>
    points.slice(at * size, (at + 1) * size),
  );
  return (
    <details>
      <summary>Show as a table</summary>
      <div class="table" tabIndex={0} role="region" aria-label="Performance table">
        <table>
          <thead>
            <tr>
              <th scope="col">Until</th>
              <th scope="col">Transactions per second</th>
              <th scope="col">Median</th>
              <th scope="col">99th percentile</th>
            </tr>
          </thead>
          <tbody>
            {parts.toReversed().map((part) => (
              <tr key={part[0]?.at}>
                <td>{clock((part.at(-1)?.at ?? 0) * 1000)}</td>
                <td>{writeRate(mean(part.flatMap(({ rate }) => rate ?? [])))}</td>
                <td>{range(part.map(({ median }) => median))}</td>
                <td>{range(part.map(({ slow }) => slow))}</td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </details>
  );
}

function mean(rates: readonly number[]): number {
  return rates.reduce((sum, rate) => sum + rate, 0) / Math.max(rates.length, 1);
}

/** The least and the most of some times: medians cannot be put together to one. */
function range(times: readonly (number | null)[]): string {
  const known = times.filter((time) => time !== null);
  if (known.length === 0) return "–";
  const [least, most] = [writeTime(Math.min(...known)), writeTime(Math.max(...known))];
  return least === most ? least : `${least} to ${most}`;
}
