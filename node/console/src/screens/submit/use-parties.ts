/** Asks the node whom the prepared records of a type without a key need, and again when the person changes them. */

import { BadRows, type Ledger } from "minidlt/browser";
import { useLayoutEffect, useMemo, useState } from "preact/hooks";

import type { Terms } from "../../journal/store.js";
import { useSession } from "../../ledger/session.js";
import { useKeyring } from "../../signing/key-choice.js";
import { type Resource, useResource } from "../../ui/load.js";
import type { Batch } from "./batch.js";
import type { PartySet } from "./plan.js";
import type { Row } from "./row.js";

export interface Parties {
  readonly sets: readonly PartySet[];
  /** Those that others must sign. */
  readonly asking: ReadonlySet<Row>;
}

export const NOBODY: Parties = { sets: [], asking: new Set() };

/** @param hasPolicy whether the type has one. Without, it asks for nobody, and large files need not travel twice. */
export function useParties(batch: Batch, terms: Terms, hasPolicy: boolean): [Resource<Parties>, () => void] {
  const { ledger } = useSession();
  const { recordType, privateTo } = terms;
  const [round, setRound] = useState(0);
  useLayoutEffect(() => batch.follow(() => setRound((round) => round + 1)), [batch]);
  // The node of another organisation is not to see what nobody has agreed to submit.
  const isAsked = useKeyring().isAtHome && hasPolicy && !batch.isReading && batch.bad === 0 && batch.good > 0;
  const question = useMemo(() => ({}), [round, isAsked, recordType, privateTo?.join()]);
  const [answer, again] = useResource(async () => {
    const rows = batch.rows.filter(({ isLeftOut }) => !isLeftOut);
    return { ...(isAsked ? await partiesOf(ledger, terms, rows) : NOBODY), question };
  }, [question]);
  if (!isAsked) return [{ state: "ready", value: NOBODY }, again];
  // Nothing is signed by the answer to an earlier question.
  return [answer.state === "ready" && answer.value.question !== question ? { state: "loading" } : answer, again];
}

export async function partiesOf(
  ledger: Ledger,
  { recordType = "", privateTo }: Terms,
  rows: readonly Row[],
): Promise<Parties> {
  const records = rows.map(({ value }) => value);
  const all = await ledger.parties(recordType, records, privateTo && { privateTo }).catch((error: unknown) => {
    const [fault] = error instanceof BadRows ? error.faults : [];
    throw fault ? new Error(`${rows[fault.row]?.place}: ${fault.detail}`) : error;
  });
  const others = all.filter(({ waitsFor }) => waitsFor !== "");
  const sets = others.map(({ rows, waitsFor }) => ({ count: rows.length, waitsFor }));
  return { sets, asking: new Set(others.flatMap((set) => set.rows.flatMap((at) => rows[at] ?? []))) };
}
