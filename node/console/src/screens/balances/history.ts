/** The course of a balance over time. */

import type { api } from "minidlt/browser";

import { DAY_MS, dayOf } from "../../formats/days.js";
import { add, amountOf, approximate, plainText } from "../../formats/decimal.js";

const MIN_MARGIN_MS = 5000;

export function valueDateOf({ date, created }: api.AccountMovement): string {
  return date ?? dayOf(created);
}

/** Puts all movements of a statement in the order of their value dates, with the balances that follow from that. */
export function byValueDate({ opening, movements }: api.Movements): readonly api.AccountMovement[] {
  let balance = amountOf(opening.balance)!;
  const ordered = movements.toSorted((one, other) => valueDateOf(one).localeCompare(valueDateOf(other)));
  return ordered.map((movement) => {
    balance = add(balance, amountOf(movement.amount)!);
    return { ...movement, after: { ...movement.after, balance: plainText(balance) } };
  });
}

/** The points of a chart, by time in ms: one for each block, or by value date for each day. Margins show both ends. */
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
