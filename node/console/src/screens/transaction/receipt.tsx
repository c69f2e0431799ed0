import type { Transaction } from "minidlt/browser";

import { useSession } from "../../ledger/session.js";
import { Verification } from "../../statements/verification.js";
import { useResource } from "../../ui/load.js";
import { ResourceView } from "../../ui/notice.js";
import { Superseded } from "./superseded.js";

/** Fetches the receipt, and checks it before the reader's eyes. */
export function Receipt({ transaction }: { readonly transaction: Transaction }) {
  const { id } = transaction;
  const { ledger } = useSession();
  const [receipt, again] = useResource(() => ledger.receipt(id), [ledger, id]);
  return (
    <section class="card" aria-labelledby="receipt">
      <h2 id="receipt">Receipt</h2>
      <Superseded transaction={transaction}>
        The receipt proves what was signed at the time, not the current content.
      </Superseded>
      {receipt.state === "loading" && (
        <p class="quiet loading">Waiting for the next block, which confirms the result. This takes about a second …</p>
      )}
      {receipt.state !== "loading" && (
        <ResourceView of={receipt} again={again}>
          {(proof) => (
            <Verification proof={proof} noun="receipt" file={`receipt-${id.slice(0, 12)}.json`} again={again} />
          )}
        </ResourceView>
      )}
    </section>
  );
}
