/** Proofs of records with a key, checked without any node. */

import { theVerifier } from "./proof.js";
import type { ProvenRecord, RecordName } from "./verifier.js";

/**
 * Checks the proof of a record, or that there is none. Throws `BadProof` if it does not hold.
 *
 * Both are texts of files, exactly as a node gave them.
 */
export async function verifyRecord(proof: string, genesis: string): Promise<ProvenRecord> {
  return (await theVerifier()).verifyRecord(proof, genesis);
}

/** The proof of a record, or that there is none, with the genesis file by which it is checked. */
export class RecordProof {
  readonly #about: RecordName;

  /** @internal */
  constructor(
    /** The proof as the node gave it. Store it byte for byte. */
    readonly text: string,
    /** The text of the genesis file. */
    readonly genesis: string,
    about: RecordName,
  ) {
    this.#about = about;
  }

  /** Checks it without any node. Throws `BadProof` if it does not hold, or is about another record. */
  async verify(): Promise<ProvenRecord> {
    return (await theVerifier()).verifyRecord(this.text, this.genesis, this.#about);
  }
}
