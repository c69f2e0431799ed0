/** Checks what stands in a form as nodes will, before anything is signed. */

import type { Fields, api } from "minidlt/browser";

import { textOf, valuesAt } from "../../../formats/json.js";
import { pointerOf, pointerTo, stepsOf } from "../../../formats/pointer.js";
import type { RecordType } from "../../../registry/record-types.js";
import { faultsIn } from "../fault-words.js";
import { Faults } from "../faults.js";
import { Reader, type Rules } from "../reader.js";
import type { Shape } from "./shape.js";
import { type FieldFaults, type FormValue, jsonOf } from "./value.js";

/** The form shows each of these at its field. */
export class BadFields extends Error {
  constructor(readonly faults: FieldFaults) {
    super([...faults.values()].join(" "));
  }
}

/** Returns the record. Throws `BadFields`. */
export async function recordIn(shape: Shape, written: FormValue, rules: Rules): Promise<unknown> {
  const { json, faults } = jsonOf(shape, written);
  const reader = await Reader.load();
  reader.want(rules);
  const { value, fault } = reader.check(json);
  if (fault === null && faults.size === 0) return value;
  const all = fault === null ? [] : ((await Faults.load(rules.schema))?.of(value, new Set()) ?? []);
  const found = (all.length > 0 || fault === null ? all : [fault]).flatMap(faultsIn);
  // The schema misses what could not be read. The form knows better why.
  throw new BadFields(new Map([...found, ...faults]));
}

/** Throws `BadFields` if the node refuses a record with a key, or misses one that it names. */
export function checkVerdict(type: RecordType, record: Fields, { refusal, awaits = [], name }: api.ComparedRow): void {
  if (refusal) throw new BadFields(new Map(faultsIn(refusal.detail)));
  const missing = awaits.find((awaited) => awaited !== name);
  if (missing === undefined) return;
  const isIt = (value: unknown) => [missing, missing.replace(/@[^@]*$/, "")].includes(textOf(value));
  const field = Object.keys(type.keyed?.references ?? {}).find((field) => valuesAt(record, field).some(isIt));
  throw new BadFields(new Map([[field ? pointerOf(field) : "", `There is no ${type.name} ${missing}.`]]));
}

/** The place of the input that is nearest to a fault. */
export function inputAt(whole: Shape, pointer: string): string {
  let [shape, at] = [whole, ""];
  for (const step of stepsOf(pointer)) {
    const field = shape.is === "group" ? shape.fields.find(({ name }) => name === step) : undefined;
    const inner = shape.is === "list" && /^\d+$/.test(step) ? shape.each : field?.shape;
    if (inner === undefined) break;
    [shape, at] = [inner, pointerTo(at, step)];
  }
  return at;
}
