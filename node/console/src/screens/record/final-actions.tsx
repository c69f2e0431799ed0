/** What cannot be undone. It stands at the end of the page, apart from the everyday actions. */

import type { ComponentChildren } from "preact";

import { hasRole, useSession } from "../../ledger/session.js";
import { useSigning } from "../../signing/provider.js";
import type { AddressedRecord } from "./reading.js";
import { Reason } from "./reason.js";
import type { Editing } from "./use-editing.js";

const FORMER_HOLDER = "A former holder can do this once the current holders have destroyed the record.";

export function FinalActions({ record, editing }: { readonly record: AddressedRecord; readonly editing: Editing }) {
  const session = useSession();
  const sign = useSigning();
  const { holders, readers = [], private_id: id } = record;
  const { isHeld, mayEdit, cancellation, edit } = editing;

  const own = session.me.identity.organisation;
  const mayPurge = holders !== undefined && id !== undefined && hasRole(session, "submitter", "admin");
  const mayDestroy = mayPurge && isHeld;
  const mayDelete = mayPurge && ![...holders, ...readers].includes(own);
  if (!mayEdit && !mayDestroy && !mayDelete) return null;

  const purge = (holders: readonly string[]) => ({ custody: { purge: { record: id!, holders: [...holders] } } });
  return (
    <div class="card final-actions" role="group" aria-label="Final actions">
      {mayEdit && (
        <Item effect="Cancelling ends the record, and keeps its history. Its key cannot be used again.">
          <button
            disabled={cancellation?.status !== "changed"}
            onClick={() => cancellation && void edit(null, cancellation)}
          >
            Cancel record
          </button>
        </Item>
      )}
      {cancellation?.refusal && <Reason action="cancel it" of={cancellation.refusal} />}
      {mayDestroy && (
        <Item effect="Destroying deletes the content of all revisions, once every holder has agreed.">
          <button class="danger" onClick={() => void sign({ what: purge(holders) })}>
            Destroy
          </button>
        </Item>
      )}
      {mayDelete && (
        <Item effect={`This deletes the revisions that ${own} still has.`}>
          <button class="danger" onClick={() => void sign({ warning: FORMER_HOLDER, what: purge([own]) })}>
            Delete your revisions
          </button>
        </Item>
      )}
    </div>
  );
}

function Item({ effect, children }: { readonly effect: string; readonly children: ComponentChildren }) {
  return (
    <div class="head">
      <p class="quiet small">{effect}</p>
      {children}
    </div>
  );
}
