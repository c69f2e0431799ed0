import { parseJson } from "minidlt/browser";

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
