import { createHash } from "node:crypto";
import { setMaxListeners } from "node:events";
import { createReadStream } from "node:fs";
import { lstat, readFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { setImmediate } from "node:timers/promises";

import { attachmentOf } from "./encoding/attachment.js";
import type { Attachment } from "./encoding/private-content.js";
import { LedgerError } from "./errors.js";
import type { Platform, Receive } from "./platform.js";
import { PIECE_BYTES } from "./proofs/statement.js";
import { writeWhole } from "./support/whole-file.js";

export const platform: Platform = {
  attachmentOf: (file) => (typeof file === "string" ? attachmentAt(file) : attachmentOf(file)),
  read: (path) => createReadStream(path, { highWaterMark: PIECE_BYTES }),
  write,
  verifierCode,
  turn: () => setImmediate(),
  expectListeners: (signals) => setMaxListeners(0, ...signals),
  warn: (text) => process.emitWarning(text),
  log: (text) => process.emitWarning(text),
};

async function write<Result>(path: string, fill: (keep: Receive) => Promise<Result>): Promise<Result> {
  const found = await lstat(path).catch(() => undefined);
  if (found && !found.isFile()) throw new TypeError(`${path} is not a regular file`);
  return writeWhole(path, 0o600, (file) =>
    fill(async (piece, at) => {
      if (at === 0) await file.truncate();
      for (let done = 0; done < piece.length;) {
        done += (await file.write(piece, done, piece.length - done, at + done)).bytesWritten;
      }
    }),
  );
}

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
