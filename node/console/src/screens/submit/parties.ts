import { BadRows, type Ledger, type Parties } from "minidlt/browser";

import type { Terms } from "../../journal/store.js";
import type { InputRow } from "./row.js";

/** Asks the node which records of a type without a key other people must sign. */
export async function partiesOf(ledger: Ledger, terms: Terms, rows: readonly InputRow[]): Promise<Parties[]> {
  const { recordType = "", privateTo } = terms;
  const records = rows.map(({ value }) => value);
  const all = await ledger.parties(recordType, records, privateTo && { privateTo }).catch((error: unknown) => {
    const [first] = error instanceof BadRows ? error.faults : [];
    throw first ? new Error(`${rows[first.row]?.place}: ${first.detail}`) : error;
  });
  return all.filter(({ waitsFor }) => waitsFor !== "");
}
