// Requests as other programs make them, also those that no page may make.

import assert from "node:assert/strict";
import { createCipheriv, randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import http from "node:http";
import https from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";

import { readUser } from "minidlt";

/** Asks once, and follows no redirect. `as` is the directory of the user whose certificate is shown. */
export async function ask(url, { as, body, method = body ? "POST" : "GET", headers } = {}) {
  const [cert, key] = as ? await Promise.all(["tls.crt", "tls.key"].map((name) => readFile(join(as, name)))) : [];
  const request = (as ? https : http).request(url, {
    method,
    headers: { ...(body && { "content-type": "application/json" }), ...headers },
    agent: false,
    ...(as && { cert, key, rejectUnauthorized: false }),
  });
  const [answer] = await once(request.end(body && JSON.stringify(body)), "response");
  const said = await text(answer);
  const json = answer.headers["content-type"]?.includes("json") ? JSON.parse(said) : undefined;
  return {
    status: answer.statusCode,
    headers: answer.headers,
    text: said,
    json,
    kind: json?.type?.split(/[/:#]/).at(-1),
  };
}

/** Returns a link that signs in the user whose directory this is, with the signing key. */
export async function linkFor(directory) {
  const [secret, nonce] = [randomBytes(32), randomBytes(12)];
  const cipher = createCipheriv("aes-256-gcm", secret, nonce);
  const pem = await readFile(join(directory, "user.key"));
  const sealed = Buffer.concat([nonce, cipher.update(pem), cipher.final(), cipher.getAuthTag()]);
  const [node] = (await readUser(directory)).nodes;
  const made = await ask(`${node}/v1/sign-in-links`, {
    as: directory,
    body: { sealed_key: sealed.toString("base64url") },
  });
  assert.equal(made.status, 200, made.text);
  return `${made.json.url}/${secret.toString("base64url")}`;
}
