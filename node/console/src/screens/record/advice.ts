/** What the node says of the steps and the cancellation of a record. */

import type { Fields, KeyedRecord, api } from "minidlt/browser";

import { send } from "../../ledger/requests.js";
import type { RecordType } from "../../registry/record-types.js";
import { stateOf } from "../../ui/record-item.js";

/** A step, and what the node says of it. */
export interface Choice {
  readonly step: api.Step;
  readonly change: Fields;
  readonly verdict: api.ComparedRow;
}

/** Asks directly, so that the buttons need not wait for the client core. A step may lead back to an earlier content. */
export async function compare(
  { type, revision, owner, holders }: KeyedRecord,
  contents: readonly Fields[],
  cancel = false,
) {
  const rows = contents.map((content) => ({ content, revision, owner }));
  const asked = { rows, cancel, insist: true, compute: "unchanged", ...(holders && { holders, private: true }) };
  const path = `/v1/record-types/${type}/compare`;
  const all = rows[0] ? (await send<api.ComparedRows>("POST", path, asked)).rows : [];
  // Each is signed alone, so no other row can fund it.
  return all.map((row): api.ComparedRow =>
    row.shortfall ? { ...row, status: "refused", refusal: row.shortfall } : row,
  );
}

/** Asks the node whom each step and a cancellation would need. */
export async function adviceFor(record: KeyedRecord, type: RecordType) {
  const { content, revision } = record;
  const { field = "", steps = [] } = type.keyed?.states ?? {};
  const possible = steps.filter(({ from }) => from === stateOf(record, type));
  const stepped = possible.map(({ to }) => ({ ...content, [field]: to }));
  const [verdicts, [cancellation]] = await Promise.all([compare(record, stepped), compare(record, [content], true)]);
  const choices = possible.map((step, at): Choice => ({ step, change: { [field]: step.to }, verdict: verdicts[at]! }));
  return { revision, choices, cancellation };
}
