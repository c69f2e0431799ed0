/** Checks what stands in a form as nodes will, before anything is signed. */

import { pointerTo, stepsOf } from "../../../formats/pointer.js";
import { Reader, type Rules } from "../reader.js";
import { explainerOf } from "../violations.js";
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
  const checked = reader.check(json);
  if (checked.fault === null && faults.size === 0) return checked.value;
  const found = (await explainerOf(rules.schema))(checked);
  // The schema misses what could not be read. The form knows better why.
  throw new BadFields(new Map([...found, ...faults]));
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
