/** What a program stores of a submission, to go on with it after a restart. */

import { fromBase64, toBase64 } from "../encoding/bytes.js";
import type { Signed } from "../encoding/transaction.js";
import type { Attachable } from "../platform.js";

/** Where a transaction may be sent, and the files that belong to it. */
export interface Custody {
  /** Empty for documents, which are for all. */
  readonly holders: readonly string[];
  /** By their names. */
  readonly files: ReadonlyMap<string, Attachable>;
}

/**
 * All that is needed to go on with a submission. It can be stored where files can, such as in IndexedDB, and as JSON if its
 * attachments are paths.
 */
export interface Kept extends Signed {
  /** Only for private records, and for documents. */
  readonly custody?: Custody;
}

/** Returns what is to be stored. `JSON.stringify` makes a text of it that `readCheckpoint` reads. */
export function checkpointOf({ id, expires, item }: Signed, custody: Custody | undefined): Kept {
  const bytes = item.subarray();
  writtenAs(bytes, () => toBase64(item));
  if (custody === undefined) return { id, expires, item: bytes };
  const files = new Map(custody.files);
  writtenAs(files, () => {
    const file = [...files.values()].find((file) => typeof file !== "string");
    if (file) throw new TypeError(`JSON cannot hold the attachment ${file.name}: attach it by its path`);
    return Object.fromEntries(files);
  });
  return { id, expires, item: bytes, custody: { holders: custody.holders, files } };
}

/** Reads what was stored, also as JSON. */
export function readCheckpoint({ id, expires, item, custody }: Kept): Kept {
  return {
    id,
    expires,
    item: bytesOf(item),
    ...(custody && { custody: { holders: custody.holders, files: filesOf(custody.files) } }),
  };
}

function bytesOf(item: unknown): Uint8Array {
  if (typeof item === "string") return fromBase64(item);
  if (ArrayBuffer.isView(item)) return item as Uint8Array;
  throw new TypeError("the `kept` of a submission is expected, as it was or as JSON.stringify writes it");
}

function filesOf(files: Custody["files"] | Readonly<Record<string, string>>): Custody["files"] {
  return new Map(Symbol.iterator in files ? files : Object.entries(files));
}

/** Has `JSON.stringify` write a value in another way. Whoever copies or compares it sees no difference. */
function writtenAs(value: object, toJSON: () => unknown): void {
  Object.defineProperty(value, "toJSON", { value: toJSON });
}
