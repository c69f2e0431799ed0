/** Queries of the API, as they are written in its addresses. */

import { writeJson } from "minidlt/browser";

/** No character sorts behind it. */
export const LAST = "\u{10ffff}";

/** A list is given once for each item. */
export type Parameters = Readonly<Record<string, string | number | boolean | readonly string[] | undefined>>;

export function withQuery(path: string, parameters: Parameters): string {
  const pairs = Object.entries(parameters).flatMap(([name, value = []]) =>
    [value].flat().map((item) => [name, String(item)]),
  );
  return `${path}?${new URLSearchParams(pairs)}`;
}

/** The conditions for values from one up to another, which is left out. By default, for texts that begin so. */
export function between(field: string, from: string | bigint, to: string | bigint = from + LAST): readonly string[] {
  return [`${field}:ge:${writeJson(from)}`, `${field}:lt:${writeJson(to)}`];
}
