/** The documents of a transaction, and those that the record which it amends had before. */

import { type Transaction, type api, documentsIn } from "minidlt/browser";

import { get } from "../../ledger/requests.js";
import { useSession } from "../../ledger/session.js";
import { Attachments } from "../../ui/attachments.js";
import { useResource } from "../../ui/load.js";
import { TransactionLink } from "../../ui/values.js";

export function Documents({ transaction }: { readonly transaction: Transaction }) {
  const { ledger } = useSession();
  const { id, operation, height, result, revisions } = transaction;
  const [record] = useResource(
    async (signal) => {
      const [made, ...others] = revisions;
      if (!operation.revise || !made || made.revision === 1 || others.length > 0) return undefined;
      return get<api.KeyedRecord>(`/v1/records/${made.type}/${encodeURIComponent(made.name)}?height=${height}`, signal);
    },
    [id, height],
  );
  const own = result?.status === "failed" ? [] : documentsIn(operation);
  const ofRecord = (record.state === "ready" && record.value?.documents) || [];
  const others = [...new Set(ofRecord.map((one) => one.transaction))].filter((other) => other !== id);
  if (own.length === 0 && others.length === 0) return null;
  return (
    <section class="card" aria-labelledby="documents">
      <h2 id="documents">Documents</h2>
      <Attachments of={own} fetch={(name) => ledger.document(id, name)} />
      {others.map((other) => (
        <div key={other}>
          <p class="quiet">
            The record also has these, from transaction <TransactionLink id={other} />:
          </p>
          <Attachments
            of={ofRecord.filter((one) => one.transaction === other)}
            fetch={(name) => ledger.document(other, name)}
          />
        </div>
      ))}
    </section>
  );
}
