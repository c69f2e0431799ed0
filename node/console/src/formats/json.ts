import { parseJson, writeJson } from "minidlt/browser";

/**
 * Reads JSON that a person wrote. Large integers keep all their digits.
 *
 * @throws TypeError that says where it is wrong
 */
export function readJson(text: string): unknown {
  try {
    return parseJson(text);
  } catch (error) {
    throw new TypeError(`This is not JSON: ${(error as Error).message}`, { cause: error });
  }
}

export function isJson(text: string): boolean {
  try {
    parseJson(text);
    return true;
  } catch {
    return false;
  }
}

/** A value as a person would type it. */
export function textOf(value: unknown): string {
  if (value === undefined) return "";
  return typeof value === "string" ? value : writeJson(value);
}

/** The beginning of it. */
export function clipped(value: unknown, characters: number): string {
  const text = textOf(value);
  return text.length > characters ? `${text.slice(0, characters)} …` : text;
}

export function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** A member of an object, or an item of a list. */
export function childOf(value: unknown, step: string): unknown {
  const isThere = typeof value === "object" && value !== null && Object.hasOwn(value, step);
  return isThere ? (value as Readonly<Record<string, unknown>>)[step] : undefined;
}

export function omitted(object: object, names: readonly string[]): Readonly<Record<string, unknown>> {
  return Object.fromEntries(Object.entries(object).filter(([name]) => !names.includes(name)));
}

/** Sorts the members of objects, which have no order. */
export function ordered(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(ordered);
  if (!isObject(value)) return value;
  const members = Object.entries(value).sort(([one], [other]) => (one < other ? -1 : 1));
  return Object.fromEntries(members.map(([name, value]) => [name, ordered(value)]));
}

/** Returns what a field holds that is named as in searches, such as `lines.lot`. Lists are looked into. */
export function valuesAt(record: unknown, field: string): readonly unknown[] {
  const names = isObject(record) && Object.hasOwn(record, field) ? [field] : field.split(".");
  const within = (values: readonly unknown[], name: string) =>
    values.flatMap((value) => (isObject(value) && Object.hasOwn(value, name) ? [value[name]].flat() : []));
  return names.reduce(within, [record]);
}
