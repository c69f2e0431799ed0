/** How transactions are encoded and signed. The formats are those of `protocol/docs/formats.md` and `ledger.md`. */

import { sha256 } from "@noble/hashes/sha2.js";
import { decode } from "cbor2/decoder";

import { concat, toHex, uint64 } from "./bytes.js";
import { Encoded, encode } from "./cbor.js";
import { withDocuments } from "./documents.js";
import type { Identity } from "./identity.js";
import type { Key } from "./keys.js";
import { type Operation, structure } from "./operation.js";
import type { Attachment } from "./private-content.js";
import { partsOf } from "./private-content.js";

const DOMAIN = new TextEncoder().encode("minidlt/transaction/v1\0");

/** A signed transaction, which can be sent as often as needed: it is committed at most once. */
export interface Signed {
  readonly id: string;
  /** In milliseconds since 1970. */
  readonly expires: number;
  /** What is sent: the transaction, with its content if it holds a private record. */
  readonly item: Uint8Array;
}

/** A member with its key. The key may also ask somebody else for a signature. */
export interface Member {
  readonly identity: Identity;
  readonly key: Key;
}

/** Who signs, and for which network. */
export interface Signer extends Member {
  /** The id of the network, 32 bytes. */
  readonly network: Uint8Array;
}

/** Signs an operation, and has others endorse it. It is committed within its lifetime or never. */
export const sign: (
  signer: Signer | Promise<Signer>,
  operation: Operation,
  lifetimeMs: number | Promise<number>,
  endorsers?: readonly Member[],
  documents?: () => Promise<readonly Attachment[]>,
) => Promise<Signed> = signAny;

/** The same, also for an operation that the client core has encoded. */
export async function signAny(
  signer: Signer | Promise<Signer>,
  operation: Operation | Encoded,
  lifetimeMs: number | Promise<number>,
  endorsers: readonly Member[] = [],
  documents?: () => Promise<readonly Attachment[]>,
): Promise<Signed> {
  // Read before anything is waited for: the caller may change the record afterwards.
  const read = operation instanceof Encoded ? operation : structure(operation);
  const written = documents ? withDocuments(read, await documents()) : read;
  const { identity, key, network } = await signer;
  const lifetime = Math.trunc(await lifetimeMs);
  const created = Date.now();
  const expires = created + lifetime;
  const [nonce = 0n] = crypto.getRandomValues(new BigUint64Array(1));
  const author = structure(identity);
  const body = encode({ network, author, created, expires, nonce, operation: written });
  const message = messageOf(network, body);
  const signature = await key.sign(message);
  const endorsements = await Promise.all(
    endorsers.map(async ({ identity, key }) => ({
      endorser: structure(identity),
      signature: await key.sign(message),
    })),
  );
  const item = encode({ body, signature, ...(endorsements.length > 0 && { endorsements }) });
  return { id: toHex(sha256(message)), expires, item };
}

/** Returns the id of the network for which a transaction was signed. */
export function networkIn({ item }: Signed): string {
  const { body } = decode<{ body: Uint8Array }>(partsOf(item).transaction);
  return toHex(decode<{ network: Uint8Array }>(body).network);
}

/** Returns what is signed of a transaction. Its SHA-256 is the transaction's id. */
export function messageOf(network: Uint8Array, body: Uint8Array): Uint8Array {
  return concat(DOMAIN, network, uint64(body.length), body);
}
