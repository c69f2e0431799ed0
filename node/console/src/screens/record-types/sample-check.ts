/** Whether a sample sheet would load under a type that is not on the ledger yet. */

import type { api } from "minidlt/browser";

import { textOf, valuesAt } from "../../formats/json.js";
import { keyOf } from "../../formats/keys.js";
import { pointerOf } from "../../formats/pointer.js";
import { recordFields } from "../../formats/record-fields.js";
import { inParallel } from "../../ledger/parallel.js";
import type { Batch } from "../submit/batch.js";
import { titled } from "../submit/field-errors.js";
import { partiesOf } from "../../registry/parties.js";
import type { SampleContext } from "./inference.js";

/** Limit: so many different references are looked up. */
export const LOOKUPS = 500;
/** Limit of the ledger. */
const MAX_KEY_BYTES = 200;

export interface SampleCheck {
  readonly faults: readonly string[];
  /** Whether it has more references than were looked up. */
  readonly isPartial: boolean;
}

/** Reads the sheet as Submit will, and asks of its rows what nodes will. */
export async function checkSample(
  batch: Batch,
  type: api.SetRecordType,
  around: SampleContext,
  signal: AbortSignal,
): Promise<SampleCheck> {
  const { key = [], references = {} } = type.keyed ?? {};
  // Without the policies, which may be half written.
  const keyed = type.keyed && { key, references };
  await batch.want({ schema: type.schema, checks: type.checks, keyed, private: null });
  await batch.whenRead();
  signal.throwIfAborted();
  if (batch.refusal)
    return { faults: ["The file cannot be read with these settings. See the error below its name."], isPartial: false };
  const fields = recordFields(type);
  const [faults, parties] = [[] as string[], partiesOf(type)];
  const firsts = new Map<string, string>();
  const named = new Map<string, { place: string; path: string; target: string; name: string }>();
  const add = (place: string, path: string, words: string) =>
    faults.push(`${place}: ${titled(fields, [path && pointerOf(path), words])}`);
  for (const row of batch.rows) {
    const { place, value, fault } = row;
    for (const one of batch.errorsOf(row)) add(place, "", titled(fields, one));
    if (fault !== null) continue;
    const own = keyOf(key, value);
    if (own === undefined) {
      if (key.length > 0) add(place, "", "The key must be non-empty text or a whole number.");
    } else if (firsts.has(own)) add(place, "", `${firsts.get(own)} has the same key.`);
    else if (new TextEncoder().encode(own).length > MAX_KEY_BYTES) add(place, "", "The key is too long.");
    else firsts.set(own, place);
    for (const path of parties) {
      const [party] = valuesAt(value, path).map(textOf);
      if (!around.organisations.includes(party ?? "")) add(place, path, `“${party ?? ""}” is not an organisation.`);
    }
    for (const [path, target] of Object.entries(references)) {
      for (const name of valuesAt(value, path).map(textOf).filter(Boolean)) {
        if (!named.has(`${target} ${name}`)) named.set(`${target} ${name}`, { place, path, target, name });
      }
    }
  }
  const [own, foreign] = [true, false].map((isOwn) =>
    [...named.values()].filter(({ target }) => (target === type.name) === isOwn),
  );
  for (const { place, path, name } of own ?? []) if (!firsts.has(name)) add(place, path, `No row has the key ${name}.`);
  await inParallel(foreign?.slice(0, LOOKUPS) ?? [], async ({ place, path, target, name }) => {
    signal.throwIfAborted();
    if (!(await around.hasRecord(target, name))) add(place, path, `${target} ${name} does not exist or is ambiguous.`);
  });
  return { faults, isPartial: (foreign?.length ?? 0) > LOOKUPS };
}
