/** What a corrected proposal has changed, read from the signed bytes of both. */

import type * as api from "../api.js";
import { toBase64 } from "../encoding/bytes.js";
import { BadDraft } from "../errors.js";
import { askNow } from "../proofs/proof.js";
import type { Draft } from "../submissions/draft.js";

/** One difference. `from` is left out of what is new, and `to` of what is removed. */
export interface DraftChange extends api.FieldChange {
  /**
   * `record`: a field of a record; of one that is no object, `field` is empty. `attachment`: a file by its name, with its
   * `bytes` and `sha256`. `operation`: anything else, such as `private.holders`, or the `replaces` of an edit.
   */
  readonly part: "record" | "attachment" | "operation";
  /** Which of the records or edits, from 0. Of one that is removed, its place in the earlier draft. */
  readonly row?: number;
}

/**
 * Returns all that differs in what two drafts do. Throws `BadDraft` if the content of a private one is destroyed.
 *
 * @param keys the key fields of record types, by which rows are paired. Default: the most similar rows are paired
 */
export function changesOf(before: Draft, after: Draft, keys: Record<string, readonly string[]> = {}): DraftChange[] {
  const [was, is] = [before, after].map(({ signed }) => toBase64(signed.item));
  return askNow({ changes: { network: after.network, before: was, after: is, keys } }, BadDraft) as DraftChange[];
}
