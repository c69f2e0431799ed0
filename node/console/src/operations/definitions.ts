/** Changes that set several books, types and policies at once. */

import type { Kinds, api } from "minidlt/browser";

/** Each definition as a change of its own. Any other change is its only part. */
export function partsOf(change: api.Change): readonly api.Change[] {
  if (!change.set_definitions) return [change];
  const { books = [], record_types = [], policies = [] } = change.set_definitions;
  return [
    ...books.map((set_book) => ({ set_book })),
    ...record_types.map((set_record_type) => ({ set_record_type })),
    ...policies.map((set_policy) => ({ set_policy })),
  ];
}

/** The part that sets this entry. */
export function partFor(change: api.Change, kind: keyof Kinds, name: string): api.Change | undefined {
  return partsOf(change).find(({ set_book, set_record_type, set_policy }) => {
    if (kind === "record-types") return set_record_type?.name === name;
    return (kind === "books" ? set_book : set_policy)?.name === name;
  });
}
