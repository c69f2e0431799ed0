/** Computed fields. On the ledger, each is a check that ends with a comment. */

import type { Fields, api } from "minidlt/browser";

export function computedFieldsOf({ checks = [] }: { readonly checks?: readonly api.Check[] | undefined }): string[] {
  return checks.flatMap(({ rule, field, always }) => (field && !always && rule.endsWith(" // computed") ? field : []));
}

/** A given value is never replaced, so this row is signed as it was shown, or refused. */
export function withComputed(row: unknown, verdict: Pick<api.ComparedRow, "computed"> | undefined): Fields {
  const values = verdict?.computed?.filter(({ value }) => value !== undefined) ?? [];
  return { ...(row as Fields), ...Object.fromEntries(values.map(({ field, value }) => [field, value])) };
}
