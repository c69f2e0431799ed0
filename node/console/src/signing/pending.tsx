/** Reports what was signed without an answer, until its fate is known or the person closes the notice. */

import type { Outcome } from "minidlt/browser";
import { useEffect, useState } from "preact/hooks";

import { usePath } from "../browser/router.js";
import { outcomeOf } from "../ledger/outcomes.js";
import { useSession } from "../ledger/session.js";
import { useResource } from "../ui/load.js";
import { type Report, OutcomeNotice } from "./outcome.js";
import { type PendingSignature, forget, recall } from "./pending-store.js";

/** The node may be the reason why there was no answer. */
const TIMEOUT_MS = 3000;

export function PendingNotices() {
  const { owner } = useSession().keys;
  const screen = usePath().join("/");
  const [all, setAll] = useState(() => recall(owner));
  // What became known on one screen need not be told on the next.
  useEffect(() => setAll(recall(owner)), [owner, screen]);
  const close = (id: string) => {
    forget(owner, id);
    setAll((all) => all.filter((one) => one.id !== id));
  };
  return (
    <>
      {all.map((one) => (
        <PendingNotice key={one.id} last={one} screen={screen} end={() => close(one.id)} />
      ))}
    </>
  );
}

interface PendingProps {
  readonly last: PendingSignature;
  readonly screen: string;
  readonly end: () => void;
}

function PendingNotice({ last: { title, id }, screen, end }: PendingProps) {
  const { owner } = useSession().keys;
  const [outcome] = useResource(() => outcomeOf(id, AbortSignal.timeout(TIMEOUT_MS)), [id, screen]);
  const signed = fateOf(id, outcome.state === "ready" ? outcome.value : undefined);
  useEffect(() => {
    if (signed.state !== "unknown") forget(owner, id);
  }, [owner, id, signed.state]);
  if (outcome.state === "loading") return null;
  return <OutcomeNotice title={title} signed={signed} end={end} />;
}

function fateOf(id: string, outcome: Outcome | undefined): Report["signed"] {
  switch (outcome?.status) {
    case "committed": {
      const { height, result } = outcome;
      if (result.status !== "failed") return { state: "committed", committed: { id, height } };
      return { state: "failed", error: { transaction: id, height, reason: result.reason ?? "" } };
    }
    case "dumped":
    case "rejected":
      return { state: "refused" };
    default:
      return { state: "unknown", id };
  }
}
