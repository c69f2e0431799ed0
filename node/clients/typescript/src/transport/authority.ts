/** Whose a CA is. Anybody can write any organisation into a certificate, so its subject does not tell. */

import { X509Certificate } from "node:crypto";

import { decode } from "cbor2/decoder";

import type * as api from "../api.js";
import { fromBase64 } from "../encoding/bytes.js";
import { BadProof } from "../errors.js";
import type { Node } from "../platform.js";
import { Proof } from "../proofs/proof.js";
import type { ProvenEntry } from "../proofs/verifier.js";
import { accepted, textOf } from "./problems.js";

/** Whether a node proves that the ledger has this CA for the organisation. The proof is checked from the genesis on. */
export async function isProven(
  node: Node,
  { ca, organisation, genesis }: { readonly ca: string; readonly organisation: string; readonly genesis: string },
  signal: AbortSignal,
): Promise<boolean> {
  const path = `/v1/organisations/${encodeURIComponent(organisation)}?proof=true`;
  const answer = await node.ask({ method: "GET", path, signal });
  if (answer.status === 404) return false;
  try {
    const proof = new Proof(textOf(accepted(answer)), genesis, `organisation/${organisation}`);
    const { value } = (await proof.verify()) as ProvenEntry;
    if (value === null) return false;
    const entry = decode<api.Organisation>(fromBase64(value));
    const { publicKey } = new X509Certificate(ca);
    return [entry.ca, entry.former_ca].some((known) => known && new X509Certificate(known).publicKey.equals(publicKey));
  } catch (error) {
    if (error instanceof BadProof) return false;
    throw error;
  }
}
