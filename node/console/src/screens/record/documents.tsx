/** The files that the revisions of a record have added. */

import type { KeyedRecord } from "minidlt/browser";

import { listsOf } from "../../formats/lists.js";
import { useSession } from "../../ledger/session.js";
import { Attachments, PrivateAttachments } from "../../ui/attachments.js";

/** Limit: the node tells so many documents of a record: the last ones. */
const TOLD = 64;

export function Documents({ record: { holders, documents = [] } }: { readonly record: KeyedRecord }) {
  const { ledger } = useSession();
  if (documents.length === 0) return null;
  return (
    <section class="stack" aria-label="Documents">
      <h2>Documents</h2>
      {[...listsOf(documents.map((one) => [one.transaction, one] as const))].map(([id, added]) =>
        holders ? (
          <PrivateAttachments key={id} id={id} of={added} />
        ) : (
          <Attachments key={id} of={added} fetch={(name) => ledger.document(id, name)} />
        ),
      )}
      {documents.length === TOLD && (
        <p class="quiet small">Earlier revisions may have other documents. Open them from the history.</p>
      )}
    </section>
  );
}
