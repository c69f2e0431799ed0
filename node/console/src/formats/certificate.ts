/** What a certificate says, for people who compare it. */

import { toHex } from "minidlt/browser";

import { type Part, partsIn, pemBlock } from "./der.js";

export interface Certificate {
  /** Only the certificate, whatever else its file holds. */
  readonly pem: string;
  readonly subject: string;
  /** Milliseconds since 1970. */
  readonly expires: number;
  /** SHA-256 of the certificate, as `openssl x509 -fingerprint -sha256` shows it. */
  readonly fingerprint: string;
}

const VERSION = 0xa0;
const SEQUENCE = 0x30;
const UTC_TIME = 23;
// How texts are written: UTF8String, PrintableString, T61String and IA5String.
const TEXTS = [12, 19, 20, 22];

/** RFC 5280, section 4.1. */
export async function readCertificate(text: string): Promise<Certificate> {
  const count = text.split("-----BEGIN CERTIFICATE-----").length - 1;
  if (count > 1) throw new TypeError(`This file contains ${count} certificates. Choose a file with only one.`);
  const block = pemBlock(text, "CERTIFICATE");
  if (block === undefined) throw new TypeError("This file contains no PEM certificate.");
  const [whole] = partsIn(block.der);
  const [signed] = whole ? partsIn(whole.content) : [];
  const fields = signed ? partsIn(signed.content).filter(({ tag }) => tag !== VERSION) : [];
  const [, , , validity, subject] = fields;
  if (!validity || !subject) throw new TypeError("This file contains no readable certificate.");
  const expires = timeOf(partsIn(validity.content)[1]);
  if (Number.isNaN(expires)) throw new TypeError("This certificate has no expiry date.");
  const hash = new Uint8Array(await crypto.subtle.digest("SHA-256", block.der));
  return {
    pem: block.pem,
    subject: textsIn(subject).join(", "),
    expires,
    fingerprint: (toHex(hash).toUpperCase().match(/../g) ?? []).join(":"),
  };
}

/** Reads a serial number as tools print it, and returns it as the ledger has it. */
export function serialOf(text: string): string | undefined {
  // Windows adds an invisible mark to what is copied from its viewer.
  return /^(?:serial=)?(?:0x)?0*([0-9a-f]{1,40})$/.exec(text.toLowerCase().replace(/[\s\p{Cf}:-]/gu, ""))?.[1];
}

function textsIn({ tag, content }: Part): string[] {
  if (TEXTS.includes(tag)) return [new TextDecoder().decode(content)];
  // Names are nested: sets of pairs, each of a kind and a text.
  return (tag & SEQUENCE) === SEQUENCE ? partsIn(content).flatMap(textsIn) : [];
}

function timeOf(part: Part | undefined): number {
  const digits = new TextDecoder().decode(part?.content);
  // Two digits of a year below 50 are of this century (RFC 5280, section 4.1.2.5.1).
  const century = part?.tag === UTC_TIME ? (digits < "50" ? "20" : "19") : "";
  const [, ...parts] = /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)Z$/.exec(century + digits) ?? [];
  const [year = NaN, month = NaN, ...rest] = parts.map(Number);
  return Date.UTC(year, month - 1, ...rest);
}
