/** The points of a balance's chart, by time in ms. Margins let the first and the last balance be seen. */

import type { api } from "minidlt/browser";

import { DAY_MS, dayOf } from "../../formats/days.js";
import { add, amountOf, approximate } from "../../formats/decimal.js";

const MIN_MARGIN_MS = 5000;

export function valueDateOf({ date, created }: api.AccountMovement): string {
  return date ?? dayOf(created);
}

/** One for each block, or by value date for each day. */
export function pointsOf({ opening, movements, value_date }: api.Movements): ReadonlyMap<number, number> {
  const changes = movements.map((movement) => ({
    time: value_date ? Date.parse(valueDateOf(movement)) : movement.created,
    amount: amountOf(movement.amount)!,
  }));
  // Movements come in the order of commits, and a later one may have an earlier date.
  changes.sort((left, right) => left.time - right.time);
  const first = changes[0]?.time ?? 0;
  const last = changes.at(-1)?.time ?? 0;
  const margin = Math.max((last - first) / 20, value_date ? DAY_MS : MIN_MARGIN_MS);

  let balance = amountOf(opening.balance)!;
  const points = new Map([[first - margin, approximate(balance)]]);
  for (const { time, amount } of changes) {
    balance = add(balance, amount);
    points.set(time, approximate(balance));
  }
  return points.set(last + margin, approximate(balance));
}
