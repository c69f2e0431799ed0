/** What a transaction does that is not on the ledger, read from its signed bytes. */

import type { Draft } from "minidlt/browser";

import { enumerate } from "../formats/words.js";
import { useSession } from "../ledger/session.js";
import { Attachments } from "../ui/attachments.js";
import { Notice } from "../ui/notice.js";
import { Time } from "../ui/time.js";
import { Comparison } from "./comparison.js";
import { Records } from "./records.js";

interface DraftViewProps {
  readonly draft: Draft;
  /** Whether it needs no more signatures. */
  readonly isSettled?: boolean;
}

export function DraftView({ draft, isSettled = false }: DraftViewProps) {
  const { ledger } = useSession();
  const { operation, record, attachments } = draft;
  return (
    <>
      {operation.private && <Holders of={operation.private} />}
      {!operation.private ? (
        <Comparison operation={operation} isComplete={isSettled} />
      ) : record ? (
        <Records of={[record]} />
      ) : (
        <Notice>The proposal’s content is no longer available.</Notice>
      )}
      <Attachments of={attachments} fetch={(name) => ledger.proposalAttachment(draft, name)} />
    </>
  );
}

export function Holders({ of: { holders, until } }: { readonly of: NonNullable<Draft["operation"]["private"]> }) {
  return (
    <p class="quiet">
      Only {enumerate(holders)} can read this.
      {until !== undefined && (
        <>
          {" "}
          They destroy it on <Time ms={until} />.
        </>
      )}
    </p>
  );
}
