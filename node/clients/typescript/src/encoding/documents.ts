/** Documents: files that belong to public records, and that all members get. */

import { sha256 } from "@noble/hashes/sha2.js";

import type * as api from "../api.js";
import { toHex } from "./bytes.js";
import type { Structure } from "./cbor.js";
import { structure } from "./operation.js";
import type { Attachment } from "./private-content.js";

type Part = Readonly<Record<string, Structure>>;

/** Gives documents to the records of an operation that has its signed form, or to its only edit. */
export function withDocuments(operation: Structure, files: readonly Attachment[]): Structure {
  if (files.length === 0) return operation;
  const { record, revise = [] } = operation as { readonly record?: Part; readonly revise?: readonly Part[] };
  const documents = structure(files);
  if (record) return { record: { ...record, documents } };
  if (revise.length !== 1) throw new TypeError("attachments belong to a single keyed record");
  return { revise: [{ ...revise[0], documents }] };
}

/** Returns the name, size and SHA-256 of each document that an operation names. */
export function documentsIn({
  record,
  revise = [],
}: Pick<api.SignedOperation, "record" | "revise">): readonly api.Attachment[] {
  return [record, ...revise].flatMap((part) => part?.documents ?? []);
}

/** Returns the bytes if they are this file, and else throws. */
export function checked(bytes: Uint8Array, file: api.Attachment): Uint8Array {
  if (toHex(sha256(bytes)) !== file.sha256) throw new Error(`it is not the ${file.name} that was signed`);
  return bytes;
}
