/** Reads the public keys of members, from what people have: a file, or the text that `minidlt keygen` prints. */

import { parseKey, toHex } from "minidlt/browser";

import { type Part, partsIn, pemBlock } from "../../formats/der.js";

// The first byte tells the kind of a key.
const HEXADECIMAL = /^(?:0[23]|ed|1[23])[0-9a-f]{64}$/;
const SECP256K1 = "2b8104000a";
const P256 = "2a8648ce3d030107";
const ED25519 = "2b6570";
const BIT_STRING = 3;

export class NoPublicKey extends TypeError {
  constructor() {
    super(
      "This is not a valid public key (secp256k1, Ed25519 or P-256). Enter 66 hexadecimal digits or choose a PEM file.",
    );
  }
}

/** Returns a public key in the form of the ledger. Of a private key, it is only the public part. */
export function readPublicKey(text: string): string {
  const written = text.trim().toLowerCase();
  if (HEXADECIMAL.test(written)) return written;
  const [given, secret] = [pemBlock(text, "PUBLIC KEY"), pemBlock(text, "PRIVATE KEY")];
  if (given) return ofSpki(inside(partsIn(given.der)[0]));
  try {
    if (secret) return parseKey(secret.pem).publicKey;
  } catch {
    // It is of another kind.
  }
  throw new NoPublicKey();
}

const inside = (part: Part | undefined): Part[] => (part ? partsIn(part.content) : []);

/** RFC 5280, section 4.1: the algorithm, and the key as bits. */
function ofSpki([algorithm, key]: readonly Part[]): string {
  return encoded(kindOf(algorithm), key);
}

function kindOf(algorithm: Part | undefined): string | undefined {
  return inside(algorithm)
    .map(({ content }) => toHex(content))
    .find((name) => [SECP256K1, P256, ED25519].includes(name));
}

function encoded(kind: string | undefined, key: Part | undefined): string {
  if (kind === undefined || key?.tag !== BIT_STRING) throw new NoPublicKey();
  // The first byte counts unused bits.
  const bits = key.content.subarray(1);
  if (kind === ED25519) return `ed${toHex(bits)}`;
  const [form = 0] = bits;
  // Of the second coordinate, the sign is enough.
  const sign = form === 4 ? 2 + ((bits.at(-1) ?? 0) & 1) : form;
  const written = (kind === P256 ? 0x10 : 0) + sign;
  return `${written.toString(16).padStart(2, "0")}${toHex(bits.subarray(1, 33))}`;
}
