/** Statements and documents in files, checked without any node. */

import { platform } from "#platform";

import { BadProof } from "../errors.js";
import { type Names, known } from "../support/option-names.js";
import { type Evidence, type FoundDocument, compareDocuments } from "./documents.js";
import { theVerifier } from "./proof.js";
import { type Pass, type Statement, beginPass, piecesOf, verifiedFile } from "./statement.js";

/** Only Node.js can read a file by its path. */
type Source = Blob | Uint8Array | string;

export interface ReadOptions {
  /** Is told how many bytes are checked. */
  readonly onProgress?: (bytes: number) => void;
  readonly signal?: AbortSignal;
}

export const READ_OPTIONS: Names<ReadOptions> = { onProgress: true, signal: true };

/**
 * Checks a statement of any size. Throws `BadProof` if it does not hold. Its `summary` tells what it is about.
 *
 * @param file in Node.js also its path
 * @param genesis the text of the genesis file
 */
export async function verifyStatement<File extends Source>(
  file: File,
  genesis: string,
  options: ReadOptions = {},
): Promise<Statement<File>> {
  const verified = await verifyFile(file, genesis, options);
  if ("follows" in verified) return verified;
  throw new BadProof("it proves a balance, not records; use verifyBalance");
}

/** Like `verifyStatement`, for the proof of a balance. */
export async function verifyBalance<File extends Source>(file: File, genesis: string, options: ReadOptions = {}) {
  const verified = await verifyFile(file, genesis, options);
  if ("follows" in verified) throw new BadProof("it proves records, not a balance; use verifyStatement");
  return verified;
}

async function verifyFile<File extends Source>(file: File, genesis: string, options: ReadOptions) {
  const { onProgress, signal } = known(options, READ_OPTIONS);
  const pass = await passWith(genesis);
  let bytes = 0;
  for await (const piece of read(file)) {
    signal?.throwIfAborted();
    pass.read(piece, false);
    bytes += piece.length;
    onProgress?.(bytes);
  }
  return statementOf(pass.end(), file, genesis);
}

/**
 * Tells for each file whether it is the very document that one of the proofs names: then the result has `isSame`.
 *
 * @param files in Node.js also their paths
 * @param proofs what `verify`, `verifyRecord` or `verifyStatement` returned
 */
export async function findDocuments(
  files: readonly (File | string)[],
  proofs: readonly Evidence[],
): Promise<(FoundDocument | undefined)[]> {
  const hashed = [];
  for (const file of files) hashed.push(await platform.attachmentOf(file));
  return compareDocuments(hashed, proofs);
}

/** @internal */
export async function passWith(genesis: string, keyFields?: readonly string[]): Promise<Pass> {
  return beginPass(await theVerifier(), genesis, keyFields);
}

/** @internal */
export function statementOf<File extends Source>(summary: ReturnType<Pass["end"]>, file: File, genesis: string) {
  const begin = () => passWith(genesis);
  return verifiedFile(summary, file, begin, () => read(file));
}

function read(file: Source): AsyncIterable<Uint8Array> {
  return typeof file === "string" ? platform.read(file) : piecesOf(file);
}
