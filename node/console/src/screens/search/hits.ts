/** What a search finds. */

import type { api } from "minidlt/browser";

import type { Lookup } from "../../ledger/lookups.js";
import type { RecordType } from "../../registry/record-types.js";

/** Limit: most characters that are searched for. The longest key and the name of its owner fit. */
export const LONGEST_TEXT = 300;

export type Hit = { readonly isExact?: boolean } & (
  | { readonly is: "name"; readonly href: string; readonly title: string; readonly kind: string }
  /** `field` has the value. It is left out if the key was found. */
  | { readonly is: "record"; readonly record: api.KeyedRecord; readonly type: RecordType; readonly field?: string }
  /** Without `record`, its id was found. */
  | { readonly is: "transaction"; readonly transaction: api.Transaction; readonly record?: unknown }
);

export interface Question extends Lookup<Hit> {
  /** Whether its first answer can be an exact hit, so that none is opened before. */
  readonly isDecisive?: boolean;
}
