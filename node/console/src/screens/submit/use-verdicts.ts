/** Compares the prepared rows with the ledger, and each row again that the person corrects. */

import { useEffect, useMemo, useState } from "preact/hooks";

import { useSession } from "../../ledger/session.js";
import { asError } from "../../ui/load.js";
import type { Batch } from "./batch.js";
import type { Row } from "./row.js";
import { type Sheet, type Verdict, compare } from "./sheet.js";

/** Limit: so many rows are compared before the page shows how far it is. */
const STEP = 1000;

interface Verdicts {
  /** Of rows that have no fault and are not left out, in their order. */
  readonly verdicts: ReadonlyMap<Row, Verdict>;
  /** How many such rows have none yet. */
  readonly waiting: number;
  readonly error: Error | undefined;
  /** Forgets all verdicts. */
  readonly again: () => void;
}

export function useVerdicts(batch: Batch, sheet: Sheet): Verdicts {
  const { ledger } = useSession();
  const [round, setRound] = useState(0);
  const [, setSteps] = useState(0);
  const { type, privateTo, columns, insist } = sheet;
  const state = useMemo(
    (): { known: WeakMap<Row, Verdict>; error?: Error } => ({ known: new WeakMap() }),
    [type, privateTo?.join(), columns, insist, round],
  );
  const rows = batch.isReading ? [] : batch.rows.filter(({ fault, isLeftOut }) => fault === null && !isLeftOut);
  const waiting = rows.filter((row) => !state.known.has(row));
  useEffect(() => {
    const some = waiting.slice(0, STEP);
    if (some.length === 0) return;
    void compare(ledger, sheet, some)
      .then((verdicts) => verdicts.forEach((verdict, at) => state.known.set(some[at] as Row, verdict)))
      .catch((error: unknown) => (state.error = asError(error)))
      .finally(() => setSteps((steps) => steps + 1));
  }, [state, waiting[0]]);
  const again = () => setRound(round + 1);
  const verdicts = withoutRepeats(rows, state.known);
  return {
    verdicts: waiting.length > 0 ? verdicts : withoutLooseEnds(type, verdicts),
    waiting: waiting.length,
    error: state.error,
    again,
  };
}

/** Refuses each row that has the key of an earlier one. */
function withoutRepeats(rows: readonly Row[], known: WeakMap<Row, Verdict>): ReadonlyMap<Row, Verdict> {
  const verdicts = new Map<Row, Verdict>();
  const first = new Map<string | null, Row>();
  for (const row of rows) {
    const verdict = known.get(row);
    if (verdict === undefined) continue;
    const earlier = first.get(verdict.name);
    if (earlier === undefined && verdict.name !== null) first.set(verdict.name, row);
    const refusal = earlier && { kind: "bad-record-key", detail: `${earlier.place} has the same key` };
    verdicts.set(row, refusal ? { ...verdict, status: "refused", refusal } : verdict);
  }
  return verdicts;
}

/** Refuses each row that names a record which neither the ledger nor another row has. */
function withoutLooseEnds(type: string, verdicts: ReadonlyMap<Row, Verdict>): ReadonlyMap<Row, Verdict> {
  const names = new Set([...verdicts.values()].map(({ name }) => name));
  return new Map(
    [...verdicts].map(([row, verdict]) => {
      const missing = verdict.awaits?.find((name) => !names.has(name));
      const refusal = missing && { kind: "bad-reference", detail: `There is no ${type} ${missing}, nor a row for it.` };
      return [row, refusal ? { ...verdict, status: "refused", refusal } : verdict];
    }),
  );
}
