import { createHash } from "node:crypto";
import { setMaxListeners } from "node:events";
import { createReadStream } from "node:fs";
import { readFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { setImmediate } from "node:timers/promises";

import { attachmentOf } from "./encoding/attachment.js";
import type { Attachment } from "./encoding/private-content.js";
import { LedgerError } from "./errors.js";
import type { Platform } from "./platform.js";

export const platform: Platform = {
  attachmentOf: (file) => (typeof file === "string" ? attachmentAt(file) : attachmentOf(file)),
  verifierCode,
  turn: () => setImmediate(),
  expectListeners: (signals) => setMaxListeners(0, ...signals),
  warn: (text) => process.emitWarning(text),
};

/** It stands beside this file, or beside the bundle that has this file. */
async function verifierCode(): Promise<Uint8Array<ArrayBuffer>> {
  try {
    // CommonJS has no import.meta.
    const place = import.meta.url ? new URL("./verifier.wasm", import.meta.url) : join(__dirname, "verifier.wasm");
    return await readFile(place);
  } catch (cause) {
    const advice = "copy node_modules/minidlt/dist/verifier.wasm beside your bundle, or leave minidlt out of it";
    throw new LedgerError(`verifier.wasm cannot be read: ${(cause as Error).message}; ${advice}`, { cause });
  }
}

/** Hashes several times faster than what browsers use. */
async function attachmentAt(path: string): Promise<Attachment> {
  const hash = createHash("sha256");
  let bytes = 0;
  for await (const chunk of createReadStream(path) as AsyncIterable<Buffer>) {
    hash.update(chunk);
    bytes += chunk.length;
  }
  return { name: basename(path), bytes, sha256: hash.digest("hex") };
}
