import type { api } from "minidlt/browser";

import { usePrivateTitle } from "../../operations/use-title.js";

/** What a listed proposal does. */
export function ProposalTitle({ of: { operation, content, contents, ended } }: { readonly of: api.WaitingProposal }) {
  // The record of an ended proposal has moved on, so nothing is fetched for it.
  const record: unknown = ended ? undefined : (content ?? contents?.[0])?.record;
  return <>{usePrivateTitle(operation ?? undefined, record) ?? "A large proposal"}</>;
}
