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
