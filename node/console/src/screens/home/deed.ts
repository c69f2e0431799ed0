/** What a committed transaction did to its records, such as "approved". */

import { type api, editsIn, privateRecordsIn } from "minidlt/browser";

import { textOf } from "../../formats/json.js";
import { privateEditOf } from "../../formats/keys.js";
import { stepOutcome } from "../../formats/steps.js";
import { enumerate } from "../../formats/words.js";
import { stepOf, verbOf } from "../../operations/edit-titles.js";
import type { EditedRecord } from "../../operations/edited-records.js";
import { type Keys, useKeys } from "../../registry/keys.js";
import { useResource } from "../../ui/load.js";
import { revisionsOf } from "../record/reading.js";

/** Limit: most private records of one transaction whose histories are fetched. */
const LOOKED_UP = 3;
const DEEDS = { create: "created", amend: "amended", change: "updated", cancel: "cancelled" };

export function useDeed(operation: api.SignedOperation, records: readonly EditedRecord[]): string {
  const keys = useKeys();
  const edits = editsIn(operation);
  const secrets = privateRecordsIn(operation).map((one) => privateEditOf(one)?.is);

  // A private amendment does not carry the revision before it.
  const known = records.filter(({ holders }) => holders);
  const isLookedUp =
    known.length === secrets.length && known.length <= LOOKED_UP && secrets.every((is) => is === "amend");
  const [loaded] = useResource(
    (signal) => Promise.all((isLookedUp ? known : []).map((record) => stateReached(record, keys, signal))),
    [isLookedUp],
  );

  const states = [...edits.map((edit) => stepOf(edit, keys)?.state), ...(loaded.state === "ready" ? loaded.value : [])];
  const [state] = states;
  const isOneStep = states.length === edits.length + secrets.length && states.every((other) => other === state);
  if (state !== undefined && isOneStep) return stepOutcome(state);

  const verbs = [
    ...secrets.map((is) => (is === "amend" ? "change" : is)),
    ...edits.map((edit) => verbOf(edit).toLowerCase()),
  ];
  const deeds = Object.entries(DEEDS).flatMap(([verb, deed]) => (verbs.includes(verb) ? deed : []));
  return enumerate(deeds, "or") || "submitted";
}

async function stateReached(record: EditedRecord, keys: Keys, signal: AbortSignal): Promise<string | undefined> {
  const states = keys.get(record.type)?.keyed?.states;
  if (!states) return undefined;

  const [revision] = await revisionsOf(record, record.revision, record.revision, signal);
  const change = revision?.changes.find(({ field }) => field === states.field);
  return change && textOf(change.to);
}
