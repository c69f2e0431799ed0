/** Files of drafts and of openings, with Node.js. */

import { open, readFile, stat } from "node:fs/promises";
import { dirname } from "node:path";

import type { Keep } from "./proofs/openings.js";
import { Draft } from "./submissions/draft.js";
import { writeWhole } from "./support/whole-file.js";

/** Has openings added to a file, which only its owner can read. */
export function keepIn(path: string): Keep {
  return async (lines) => {
    await append(path, ((await isTorn(path)) ? "\n" : "") + lines);
    if (process.platform === "win32") return;
    // Else a crash could take the name of a new file.
    await using folder = await open(dirname(path));
    await folder.sync();
  };
}

/** Whether a crash or a full disk cut off the last line. The next opening must not share it. */
async function isTorn(path: string): Promise<boolean> {
  const found = await stat(path).catch(() => undefined);
  if (!found?.isFile() || found.size === 0) return false;
  await using file = await open(path);
  const { buffer } = await file.read(new Uint8Array(1), 0, 1, found.size - 1);
  return buffer[0] !== 10;
}

/** Reads a file that `writeDraft` wrote, or the command line with `--out`. See `Draft.of`. */
export async function readDraft(path: string, genesis: string): Promise<Draft> {
  // This also removes the mark with which some editors begin a file.
  return Draft.of(new TextDecoder().decode(await readFile(path)), genesis);
}

/** Writes it to a file, for others to endorse. If this fails, a file that exists stays as it is. */
export async function writeDraft(draft: Draft, path: string): Promise<void> {
  // A private record is its owner's alone. Any other file that exists keeps its mode.
  const found = await stat(path).catch(() => undefined);
  const mode = draft.holders ? 0o600 : found && found.mode & 0o777;
  await writeWhole(path, mode, (file) => file.writeFile(draft.text));
}

/** Adds text that is on the disk when this returns. */
async function append(path: string, text: string): Promise<void> {
  await using file = await open(path, "a", 0o600);
  // It may have been there with other permissions.
  await file.chmod(0o600);
  await file.writeFile(text);
  await file.sync();
}
