/** Whether files are the very documents that proofs name. */

import type * as api from "../api.js";
import { documentsIn } from "../encoding/documents.js";
import type { Attachment } from "../encoding/private-content.js";
import type { Statement } from "./statement.js";
import type { Proven, ProvenRecord } from "./verifier.js";

/** What was verified, and may name documents. */
export type Evidence = Proven | ProvenRecord | Statement;

/** A document that a proof names. */
export interface FoundDocument extends api.Document {
  /** Whether the file is this very document. Else only its name is the same. */
  readonly isSame: boolean;
}

/** Returns for each file its document, or else one of its name, or `undefined`. */
export async function compareDocuments(
  files: readonly Attachment[],
  proofs: readonly Evidence[],
): Promise<(FoundDocument | undefined)[]> {
  const found = files.map((): FoundDocument | undefined => undefined);
  for (const proof of proofs) {
    for await (const named of documentsOf(proof)) {
      for (const [at, { name, bytes, sha256 }] of files.entries()) {
        const isSame = bytes === named.bytes && sha256 === named.sha256;
        if (!found[at]?.isSame && (isSame || name === named.name)) found[at] = { ...named, isSame };
      }
    }
  }
  return found;
}

async function* documentsOf(proof: Evidence): AsyncGenerator<api.Document, void> {
  if ("summary" in proof) {
    for await (const { documents, transaction } of proof.entries()) {
      for (const one of documents) yield { ...one, transaction };
    }
  } else if (proof.kind === "record_proof") {
    yield* proof.record?.documents ?? [];
  } else if (proof.kind === "receipt" && proof.result.status !== "failed") {
    yield* documentsIn(proof.transaction.operation).map((one) => ({ ...one, transaction: proof.id }));
  } else if (proof.kind === "disclosure" && proof.result.status !== "failed") {
    for (const name of proof.attachments) {
      const { bytes, sha256 } = proof.fields[name] as Attachment;
      yield { name, bytes, sha256, transaction: proof.private_id ?? proof.id };
    }
  }
}
