import type { Committed, Failed } from "minidlt/browser";
import { useLayoutEffect } from "preact/hooks";

import { href } from "../browser/router.js";
import { TransactionLink } from "../ui/values.js";

/** Something that was signed, and what came of it. */
export interface Report {
  readonly title: string;
  readonly signed:
    | { readonly state: "committed"; readonly committed: Pick<Committed, "id" | "height"> }
    | { readonly state: "failed"; readonly error: Pick<Failed, "transaction" | "height" | "reason"> }
    | { readonly state: "proposed" | "unknown"; readonly id: string }
    /** No block will ever hold it. */
    | { readonly state: "refused" };
}

interface OutcomeProps extends Report {
  readonly end: () => void;
}

/** Says how it went, until the person continues to another screen. */
export function Outcome(given: OutcomeProps) {
  const { end } = given;
  useLayoutEffect(() => {
    addEventListener("hashchange", end);
    return () => removeEventListener("hashchange", end);
  }, []);
  return <OutcomeNotice {...given} />;
}

export function OutcomeNotice({ title, signed, end }: OutcomeProps) {
  return (
    <div class={`outcome row ${signed.state === "failed" ? "bad" : ""}`} role="status">
      <span>
        {title}: <Fate signed={signed} />
      </span>
      <button class="plain" onClick={end}>
        Close
      </button>
    </div>
  );
}

function Fate({ signed }: Pick<Report, "signed">) {
  switch (signed.state) {
    case "committed":
      return (
        <>
          committed in block {signed.committed.height} as transaction <TransactionLink id={signed.committed.id} />.
        </>
      );
    case "failed":
      return (
        <>
          failed in block {signed.error.height} and changed nothing: {signed.error.reason}{" "}
          <a href={href("transaction", signed.error.transaction)}>View the transaction</a>
        </>
      );
    case "proposed":
      return (
        <>
          signed by you. It will be committed as soon as everybody has signed.{" "}
          <a href={href("inbox", signed.id)}>See who is missing</a>
        </>
      );
    case "refused":
      return <>it was not committed, and never will be.</>;
    case "unknown":
      return (
        <>
          the node did not respond. Before signing again, check whether <TransactionLink id={signed.id} /> was
          committed.
        </>
      );
  }
}
