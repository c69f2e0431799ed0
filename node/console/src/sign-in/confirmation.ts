/** A session only lets a person read. Whatever changes something is signed, or confirmed by the signing key. */

import type { Identity, Key, api } from "minidlt/browser";

import { toBase64Url } from "../formats/base64url.js";
import { nameOf } from "../formats/words.js";
import { get, send } from "../ledger/requests.js";

/** How people sign in here, who has, and a new challenge. */
export function getSignIn(signal?: AbortSignal): Promise<api.SignIn> {
  return get("/v1/sign-in", signal);
}

/** Sends a request that each of these keys confirms for this user. */
export async function sendConfirmed<Contents>(
  user: Identity,
  keys: readonly Key[],
  method: "POST" | "PUT",
  path: string,
  body?: unknown,
): Promise<Contents> {
  const confirmations = await Promise.all(keys.map((key) => confirmation(user, key, `${method} ${path}`)));
  return send(method, path, body, { "minidlt-confirmation": confirmations.join() });
}

async function confirmation(user: Identity, key: Key, request: string): Promise<string> {
  const { network, challenge } = await getSignIn();
  const message = messageOf("request", network, `${nameOf(user)}\n${challenge}\n${request}`);
  return `${challenge}.${toBase64Url(await key.sign(message))}`;
}

/** What a key signs for a text. */
export function messageOf(domain: "request" | "join", network: string, content: string): Uint8Array {
  const encode = (text: string) => new TextEncoder().encode(text);
  const text = encode(content);
  // The network's id, and the text's length in 8 bytes.
  const between = `${network}${text.length.toString(16).padStart(16, "0")}`.match(/../g) ?? [];
  return Uint8Array.of(...encode(`minidlt/${domain}/v1\0`), ...between.map((byte) => parseInt(byte, 16)), ...text);
}
