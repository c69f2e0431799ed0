/** Reads certificates and keys, as far as people want to see what a file holds. The nodes check them in full. */

import { fromBase64 } from "minidlt/browser";

/** A part of a DER structure (X.690). */
export interface Part {
  readonly tag: number;
  readonly content: Uint8Array<ArrayBuffer>;
}

/** Reads the parts that stand one after the other. */
export function partsIn(bytes: Uint8Array<ArrayBuffer>): Part[] {
  const parts: Part[] = [];
  for (let at = 0; at < bytes.length;) {
    const [tag = 0, first = 0] = bytes.subarray(at);
    const more = first < 0x80 ? 0 : first & 0x7f;
    const start = at + 2 + more;
    const length = more === 0 ? first : bytes.subarray(at + 2, start).reduce((sum, byte) => sum * 256 + byte, 0);
    if (start + length > bytes.length) throw new TypeError("the file is damaged: it ends too early");
    parts.push({ tag, content: bytes.subarray(start, start + length) });
    at = start + length;
  }
  return parts;
}

/** Returns the first block of a PEM file with one of these labels, such as `CERTIFICATE`. */
export function pemBlock(
  text: string,
  label: string,
): { readonly pem: string; readonly der: Uint8Array<ArrayBuffer> } | undefined {
  const [pem, base64] =
    new RegExp(`-----BEGIN ${label}-----([A-Za-z0-9+/=\\s]+)-----END ${label}-----`).exec(text) ?? [];
  if (pem === undefined || base64 === undefined) return undefined;
  return { pem: `${pem}\n`, der: fromBase64(base64) };
}
