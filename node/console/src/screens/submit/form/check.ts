/** Checks what stands in a form as nodes will, before anything is signed. */

import type { api } from "minidlt/browser";

import { childOf } from "../../../formats/json.js";
import { pointerTo, stepsOf } from "../../../formats/pointer.js";
import { fieldErrorOf, isFailedCheck } from "../field-errors.js";
import { Reader, type Rules } from "../reader.js";
import { explainerOf } from "../violations.js";
import type { Shape } from "./shape.js";
import { type FieldFaults, type FormValue, jsonOf, withoutComputed } from "./value.js";

/** The form shows each of these at its field. */
export class BadFields extends Error {
  constructor(readonly faults: FieldFaults) {
    super([...faults.values()].join(" "));
  }
}

export function badFieldsOf({ errors = [], detail }: api.Refusal): BadFields {
  return new BadFields(new Map(errors.length > 0 ? errors.map(fieldErrorOf) : [["", detail]]));
}

/** Returns the record. `before` is the content that it amends. Throws `BadFields`. */
export async function recordIn(shape: Shape, written: FormValue, rules: Rules, before?: unknown): Promise<unknown> {
  const { json, faults } = jsonOf(shape, withoutComputed(shape, written));
  const reader = await Reader.load();
  reader.want(rules);
  const checked = reader.check(json, before);
  if (checked.fault === null && faults.size === 0) return checked.value;
  // A node computes the fields of a keyed record, and checks it then.
  if (rules.keyed && checked.value && shape.is === "group" && shape.fields.some(({ isComputed }) => isComputed)) {
    if (faults.size > 0) throw new BadFields(faults);
    return checked.value;
  }
  // A check would report the fields that could not be read as missing.
  if (faults.size > 0 && checked.errors?.some(isFailedCheck)) throw new BadFields(faults);
  const all = (await explainerOf(rules.schema))(checked);
  // In a step, the other fields of an old record need not fit.
  const shown = all.filter(([pointer]) => before === undefined || inputAt(shape, checked.value, pointer) !== "");
  const found = shown.length + faults.size > 0 ? shown : checked.errors?.[0] ? checked.errors.map(fieldErrorOf) : all;
  // The schema misses what could not be read. The form knows better why.
  throw new BadFields(new Map([...found, ...faults]));
}

/** The place of the input that is nearest to an error. A check can name an item that the record lacks. */
export function inputAt(whole: Shape, record: unknown, pointer: string): string {
  let [shape, value, at] = [whole, record, ""];
  for (const step of stepsOf(pointer)) {
    value = childOf(value, step);
    const field = shape.is === "group" ? shape.fields.find(({ name }) => name === step) : undefined;
    const inner = shape.is === "list" && /^\d+$/.test(step) && value !== undefined ? shape.each : field?.shape;
    if (inner === undefined) break;
    [shape, at] = [inner, pointerTo(at, step)];
  }
  return at;
}
