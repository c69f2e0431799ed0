import { fromBase64, toBase64 } from "minidlt/browser";

/** Writes base64url without padding. */
export function toBase64Url(bytes: Uint8Array | ArrayBuffer): string {
  return toBase64(new Uint8Array(bytes)).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}

export function fromBase64Url(text: string): Uint8Array<ArrayBuffer> {
  return fromBase64(text.replaceAll("-", "+").replaceAll("_", "/"));
}
