/** Which member each VAT number or IBAN stands for, as this person has said in this browser. */

import { useState } from "preact/hooks";

import { nameOf } from "../../../formats/words.js";
import { useSession } from "../../../ledger/session.js";

export type Parties = Readonly<Record<string, string>>;

export function useParties(): [Parties, (parties: Parties) => void] {
  const key = `minidlt-parties/${nameOf(useSession().me.identity)}`;
  const [parties, setParties] = useState(() => stored(key));
  const keep = (changed: Parties) => {
    setParties(changed);
    try {
      localStorage.setItem(key, JSON.stringify(changed));
    } catch {
      // The person is asked again on the next visit.
    }
  };
  return [parties, keep];
}

function stored(key: string): Parties {
  try {
    return JSON.parse(localStorage.getItem(key) ?? "{}") as Parties;
  } catch {
    return {};
  }
}
