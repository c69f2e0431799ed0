/** One HTML file that shows what a proof says, and contains it. */

import { fromBase64, toBase64 } from "../encoding/bytes.js";
import { ask } from "./proof.js";

/** The verifier refuses more, so the rest is not read. */
const MAX_PROOF_BYTES = 8 << 20;

/**
 * Returns the printable file for the text of a record's proof, or for the content of a statement. Throws `BadProof`.
 *
 * Only `format` 2 can be written. `verifyPrintable` also reads format 1.
 */
export async function printable(
  proof: string | Blob | Uint8Array,
  genesis: string,
  { format = 2 }: { readonly format?: number } = {},
): Promise<string> {
  if (format !== 2) throw new TypeError(`printable files of format ${format} cannot be written: omit format`);

  const content = new Blob([proof instanceof Uint8Array ? new Uint8Array(proof) : proof]);
  const bytes = new Uint8Array(await content.slice(0, MAX_PROOF_BYTES + 1).arrayBuffer());
  return (await ask({ printable: { genesis, proof: toBase64(bytes), format } })) as string;
}

/** Returns the proof in a printable file. Throws `BadProof` if it does not hold, or the file was altered. */
export async function verifyPrintable(html: string, genesis: string): Promise<Uint8Array> {
  return fromBase64((await ask({ verify_printable: { genesis, html } })) as string);
}
