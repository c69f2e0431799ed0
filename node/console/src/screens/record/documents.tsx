/** The files that the revisions of a record have added. */

import type { KeyedRecord, Ledger, api } from "minidlt/browser";

import { inParallel } from "../../ledger/parallel.js";
import { useSession } from "../../ledger/session.js";
import { Attachments, PrivateAttachments } from "../../ui/attachments.js";
import { useResource } from "../../ui/load.js";
import { ResourceView } from "../../ui/notice.js";
import { revisionsOf } from "./reading.js";

/** Limit: the node tells so many documents of a public record: the last ones. */
const TOLD = 64;
/** Limit: of a private record, the attachments of so many revisions are shown. Each takes a request. */
const REVISIONS = 20;

/** By the transactions that added them. */
type Files = ReadonlyMap<string, readonly api.Attachment[]>;

export function Documents({ record }: { readonly record: KeyedRecord }) {
  const { ledger } = useSession();
  const { holders, revision, documents = [] } = record;
  const [files, again] = useResource((signal) => filesOf(ledger, record, signal), [revision]);
  if (files.state === "loading") return null;
  const isCut = holders ? revision > REVISIONS : documents.length === TOLD;
  return (
    <ResourceView of={files} again={again}>
      {(files) =>
        (isCut || [...files.values()].flat().length > 0) && (
          <section class="stack" aria-label="Documents">
            <h2>Documents</h2>
            {[...files].map(([id, added]) =>
              holders ? (
                <PrivateAttachments key={id} id={id} of={added} />
              ) : (
                <Attachments key={id} of={added} fetch={(name) => ledger.document(id, name)} />
              ),
            )}
            {isCut && (
              <p class="quiet small">Earlier revisions may have other documents. Open them from the history.</p>
            )}
          </section>
        )
      }
    </ResourceView>
  );
}

async function filesOf(ledger: Ledger, record: KeyedRecord, signal: AbortSignal): Promise<Files> {
  const { holders, revision, documents = [] } = record;
  const files = new Map<string, readonly api.Attachment[]>();
  for (const one of documents) files.set(one.transaction, [...(files.get(one.transaction) ?? []), one]);
  if (!holders) return files;
  const revisions = await revisionsOf(record, Math.max(1, revision - REVISIONS + 1), revision, signal);
  for (const { transaction, cancelled } of revisions) if (!cancelled) files.set(transaction, []);
  await inParallel([...files.keys()], async (id) => void files.set(id, (await ledger.private(id)).attachments));
  return files;
}
