/** What stands in a form, and the JSON that comes of it. */

import { writeJson } from "minidlt/browser";

import { isObject, readJson, textOf } from "../../../formats/json.js";
import { pointerTo } from "../../../formats/pointer.js";
import { recordOf, typed } from "../input.js";
import type { Shape } from "./shape.js";

/** Under this, a group keeps the value from which it was filled in. What the person does not touch stays exactly so. */
const ORIGINAL = Symbol("original");

/** What a person has written: a text, the members of a group by their names, or the rows of a list. */
export type FormValue = string | Members | readonly FormValue[];

export interface Members {
  readonly [name: string]: FormValue;
  readonly [ORIGINAL]?: Readonly<Record<string, unknown>>;
}

/** What is wrong, by the JSON pointer of its place. That of the whole record is empty. */
export type FieldFaults = ReadonlyMap<string, string>;

export const MISSING = "Fill this in.";

/** Whether nothing has been written. A group that was added to a list is something. */
export function isEmpty(written: FormValue | undefined): boolean {
  if (written === undefined || typeof written === "string") return !written?.trim();
  return Array.isArray(written) ? written.every(isBlank) : Object.values(written).every(isEmpty);
}

/** Whether a row of a list is skipped. */
export const isBlank = (row: FormValue) => typeof row === "string" && row.trim() === "";

/** The rows of a list, and the members of a group. There are none at first. */
export const rowsOf = (written: FormValue | undefined) =>
  Array.isArray(written) ? (written as readonly FormValue[]) : [];
export const membersOf = (written: FormValue | undefined) =>
  (typeof written === "object" && !Array.isArray(written) ? written : {}) as Members;

export function memberOf<Value>(members: Readonly<Record<string, Value>> | undefined, name: string): Value | undefined {
  return members && Object.hasOwn(members, name) ? members[name] : undefined;
}

/** Returns the record. It lacks the fields that have faults. */
export function jsonOf(shape: Shape, written: FormValue): { readonly json: string; readonly faults: FieldFaults } {
  const faults = new Map<string, string>();
  const read = (
    shape: Shape,
    written: FormValue | undefined,
    isRequired: boolean,
    at: string,
    before?: unknown,
  ): string | undefined => {
    if (before !== undefined && isSame(written, writtenOf(shape, before))) return writeJson(before);
    if (isEmpty(written) && !hidesMembers(written) && (!isRequired || shape.orNull))
      return isRequired ? "null" : undefined;
    if (shape.is === "group") return ofGroup(shape, membersOf(written), at);
    if (shape.is === "list") {
      const items = new Map([before ?? []].flat().map((item) => [writtenOf(shape.each, item), item]));
      const rows = rowsOf(written).filter((row) => !isBlank(row));
      return `[${rows.map((row, nth) => read(shape.each, row, true, pointerTo(at, nth), items.get(row)) ?? "null").join()}]`;
    }
    const text = typeof written === "string" ? written.trim() : "";
    // Choices are JSON already.
    const { json, wrong } = text ? typed(shape.is === "choice" ? "json" : shape.is, text) : { wrong: MISSING };
    const fault = wrong ?? syntaxErrorOf(json);
    if (fault !== undefined) faults.set(at, fault);
    return fault === undefined ? json : undefined;
  };
  const ofGroup = ({ fields }: Shape & { is: "group" }, members: Members, at: string) => {
    const original = members[ORIGINAL];
    const all = new Map<string, string | undefined>(
      Object.entries(original ?? {}).map(([name, value]) => [name, writeJson(value)]),
    );
    for (const { name, shape, isRequired } of fields) {
      all.set(name, read(shape, memberOf(members, name), isRequired, pointerTo(at, name), memberOf(original, name)));
    }
    return recordOf([...all].map(([name, json]) => [name, json === undefined ? {} : { json }]));
  };
  return { json: read(shape, written, true, "") ?? "null", faults };
}

/** Empties the computed fields that the person has not touched, so that they follow their inputs. */
export function withoutComputed(shape: Shape, written: FormValue): FormValue {
  if (shape.is !== "group") return written;
  const members = membersOf(written);
  const untouched = shape.fields.filter(
    ({ name, shape, isComputed }) =>
      isComputed && isSame(memberOf(members, name), writtenOf(shape, memberOf(members[ORIGINAL], name))),
  );
  return { ...members, ...Object.fromEntries(untouched.map(({ name }) => [name, ""])) };
}

/** Whether a group has, at any depth, members for which the form has no input. */
function hidesMembers(written: FormValue | undefined): boolean {
  const members = membersOf(written);
  const isHidden = (name: string) => !Object.hasOwn(members, name);
  return Object.keys(members[ORIGINAL] ?? {}).some(isHidden) || Object.values(members).some(hidesMembers);
}

function syntaxErrorOf(json = "null"): string | undefined {
  try {
    readJson(json);
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}

export function isSame(one: FormValue | undefined, other: FormValue | undefined): boolean {
  return JSON.stringify(one) === JSON.stringify(other);
}

/** Fills a form in with a value. */
export function writtenOf(shape: Shape, value: unknown): FormValue {
  if (value === undefined || (value === null && shape.orNull)) return "";
  if (shape.is === "group") {
    const original = isObject(value) ? value : {};
    const members = shape.fields.map(({ name, shape }) => [name, writtenOf(shape, memberOf(original, name))] as const);
    return { ...Object.fromEntries(members), [ORIGINAL]: original };
  }
  if (shape.is === "list") return [value].flat().map((item) => writtenOf(shape.each, item));
  if (shape.is === "text" || shape.is === "decimal") return textOf(value);
  return writeJson(value, shape.is === "json" ? 2 : undefined);
}

/** The form of a new record. */
export function usualOf(shape: Shape): FormValue {
  if (shape.is !== "group") return "";
  const members = shape.fields.map(({ name, shape, usual, isRequired }) => {
    return [name, usual === undefined && isRequired ? usualOf(shape) : writtenOf(shape, usual)] as const;
  });
  return Object.fromEntries(members);
}
