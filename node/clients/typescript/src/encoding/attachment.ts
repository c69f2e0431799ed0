import { sha256 } from "@noble/hashes/sha2.js";

import { chunksOf, toHex } from "./bytes.js";
import type { Attachment } from "./private-content.js";

/** Reads the hash of a file, which need not fit into memory. */
export async function attachmentOf(file: File): Promise<Attachment> {
  const hash = sha256.create();
  for await (const chunk of chunksOf(file.stream())) hash.update(chunk);
  return { name: file.name, bytes: file.size, sha256: toHex(hash.digest()) };
}
