/** The authority of a book, in words. */

import type { api } from "minidlt/browser";

import { enumerate } from "../formats/words.js";
import { leavesOf } from "./policy.js";

export const AUTHORITY_POWERS =
  "can set credit limits, freeze accounts, and take from them without their owners’ consent";

/** It names only organisations. The book's rules show who of them must sign. */
export function authorityNotice({ name, authority }: api.Book): string {
  const organisations = new Set(leavesOf(authority).map(({ organisation }) => organisation ?? "a majority of members"));
  return `Book ${name} has an authority (${enumerate([...organisations])}), which ${AUTHORITY_POWERS}.`;
}
