/** Proposals that have left the inbox, kept for as long as the browser's window is open. */

import type { api } from "minidlt/browser";
import { useEffect, useRef, useState } from "preact/hooks";

import { useSession } from "../../ledger/session.js";
import { typesOf } from "../../operations/edit-titles.js";
import { type Operation, titleOf } from "../../operations/titles.js";
import { useKeys } from "../../registry/keys.js";

export interface PastProposal {
  readonly id: string;
  readonly title: string;
}

const KEY = "minidlt/gone";
/** Older ones are found on the ledger. */
const KEPT = 10;

/** The last proposals that have left the list while somebody looked at it, the last first. */
export function usePastProposals(proposals: readonly api.WaitingProposal[]): readonly PastProposal[] {
  const { owner } = useSession().keys;
  const keys = useKeys(proposals.flatMap(({ operation }) => typesOf((operation as Operation | null)?.revise)));
  const before = useRef<readonly api.WaitingProposal[]>([]);
  const [gone, setGone] = useState(() => recall(owner));
  useEffect(() => {
    const there = new Set(proposals.map(({ id }) => id));
    const left = before.current
      .filter(({ id }) => !there.has(id))
      .map(({ id, operation }) => ({ id, title: operation ? titleOf(operation, { keys }) : "A large change" }));
    before.current = proposals;
    // One comes back if the node had not heard of it for a moment.
    setGone((gone) => [...left, ...gone.filter(({ id }) => !there.has(id))].slice(0, KEPT));
  }, [proposals]);
  useEffect(() => remember(owner, gone), [owner, gone]);
  return gone;
}

function recall(user: string): readonly PastProposal[] {
  try {
    return JSON.parse(sessionStorage.getItem(`${KEY}/${user}`) ?? "[]") as readonly PastProposal[];
  } catch {
    return [];
  }
}

function remember(user: string, gone: readonly PastProposal[]): void {
  try {
    sessionStorage.setItem(`${KEY}/${user}`, JSON.stringify(gone));
  } catch {
    // Some browsers keep nothing. Then it is gone with the page.
  }
}
