/** Notes: what people say about a proposal. They are signed, and never on the ledger. */

import type * as api from "../api.js";
import { concat, fromHex, toBase64, uint64 } from "../encoding/bytes.js";
import { isSignedBy } from "../encoding/keys.js";
import type { Signer } from "../encoding/transaction.js";
import { unicodeOf } from "../encoding/values.js";
import { BadProof } from "../errors.js";
import { networkOf } from "../proofs/proof.js";

const UTF8 = new TextEncoder();
const DOMAIN = UTF8.encode("minidlt/note/v1\0");

/** What a note says, without who says it and when. */
export type NoteContent = Omit<api.Note, "by" | "created">;

/** Signs a note on the proposal with this id. */
export async function signNote(signer: Signer, proposal: string, content: NoteContent): Promise<api.GivenNote> {
  const { name, organisation } = signer.identity;
  const note = { ...content, text: unicodeOf(content.text, "text"), by: { name, organisation }, created: Date.now() };
  return { note, signature: toBase64(await signer.key.sign(messageOf(signer.network, proposal, note))) };
}

/**
 * Checks one of the `notes` of the proposal with this id, without any node. Throws `BadProof` if it does not hold.
 *
 * @param publicKey that of `note.by`, as `entry("users", …)` or its `history` shows it
 * @param genesis the text of the network's genesis file
 */
export async function verifyNote(
  { note, signature }: api.SignedNote,
  proposal: string,
  publicKey: string,
  genesis: string,
): Promise<void> {
  const message = messageOf(fromHex(await networkOf(genesis)), proposal, note);
  if (isSignedBy(publicKey, message, fromHex(signature))) return;
  throw new BadProof(`this key has not signed this note on proposal ${proposal}`);
}

function messageOf(network: Uint8Array, proposal: string, note: api.Note): Uint8Array {
  const { by, created, kind, text, replacement } = note;
  const parts = [
    fromHex(proposal),
    UTF8.encode(`${by.name}@${by.organisation}`),
    uint64(created),
    UTF8.encode(kind),
    UTF8.encode(text),
    fromHex(replacement ?? ""),
  ];
  return concat(DOMAIN, network, ...parts.flatMap((part) => [uint64(part.length), part]));
}
