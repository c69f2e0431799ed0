/** Whether this person can change a record, and the way to sign a change. */

import type { Fields, api } from "minidlt/browser";

import { hasRole, useSession } from "../../ledger/session.js";
import { outsidersWarning } from "../../operations/audience.js";
import type { RecordType } from "../../registry/record-types.js";
import { isActive } from "../../registry/registry.js";
import { hasMoves } from "../../registry/type-versions.js";
import { useSigning } from "../../signing/provider.js";
import { type Resource, useResource } from "../../ui/load.js";
import { type Choice, adviceFor } from "./advice.js";
import { type AddressedRecord, recordsOf } from "./reading.js";

export interface Editing {
  /** Whether the person's organisation has a say in it. That holds for every public record. */
  readonly isHeld: boolean;
  readonly mayEdit: boolean;
  readonly advice: Resource<unknown>;
  readonly askAgain: () => void;
  readonly choices: readonly Choice[];
  readonly cancellation: api.ComparedRow | undefined;
  /** Without a change, it cancels the record. */
  readonly edit: (change: Fields | null, verdict: api.ComparedRow, outsiders?: readonly string[]) => Promise<void>;
}

/** `again` fetches the record again. */
export function useEditing(record: AddressedRecord, type: RecordType, again: () => void): Editing {
  const session = useSession();
  const sign = useSigning();
  const { holders, revision, cancelled, superseded_by } = record;
  const isHeld = !holders || (holders.includes(session.me.identity.organisation) && !superseded_by);
  const takesEdits = isActive(type) || type.versions !== undefined;
  const mayEdit = isHeld && hasRole(session, "submitter") && takesEdits && !cancelled;

  const [advice, askAgain] = useResource(
    async () => (mayEdit ? adviceFor(record, type) : undefined),
    [mayEdit, revision, type],
  );
  // What the node said of an earlier revision does not hold for this one.
  const { choices = [], cancellation } =
    (advice.state === "ready" && advice.value?.revision === revision && advice.value) || {};

  const edit: Editing["edit"] = async (change, { waits_for }, outsiders) => {
    const needs = waits_for && `It also needs ${waits_for}, so it becomes a proposal.`;
    const warning = [needs, outsidersWarning(outsiders)].filter(Boolean).join(" ");
    // The edit names the revision that is shown, and a public record is meant even if it has a private namesake.
    await sign({
      what: {
        draft: (ledger, options) =>
          recordsOf(ledger, record).draft(record, change, { ...options, publicOnly: !holders }),
        hasMoves: hasMoves(type),
      },
      ...(warning && { warning }),
    });
    again();
  };
  return { isHeld, mayEdit, advice, askAgain, choices, cancellation, edit };
}
