import type { Ledger, api } from "minidlt/browser";

import { privateEditOf } from "../formats/keys.js";
import { holdersBefore } from "../formats/operation.js";

/** A private amendment carries only the new content, so the revision that it replaces comes from the signer's node. */
export async function amendmentOf(
  ledger: Ledger,
  terms: api.PrivateRecord,
  content: unknown,
  key: string,
): Promise<api.Edit | undefined> {
  const { type = "" } = terms;
  const now = await ledger.records(type, { privateTo: holdersBefore(terms) }).get(key);
  // The draft does not name the owner, so a key that several have could be another record.
  if (now.revision + 1 !== privateEditOf(terms)?.revision || now.other_owners?.length) return undefined;

  const consent = terms.consent && { before: now.consent, after: terms.consent };
  return { type, replaces: now.revision, before: now.content, content, ...(consent && { consent }) } as api.Edit;
}
