/** The list of record types, as nodes give it. */

import type * as api from "../api.js";

/** Puts moves back into `keyed`. Nodes list them beside it if they have options that older clients cannot read. */
export function restoreMoves(types: readonly api.ListedRecordType[]): void {
  for (const type of types) {
    if (type.keyed && type.moves) type.keyed.moves = type.moves;
    delete type.moves;
  }
}
