import { type FileHandle, open, rename, rm } from "node:fs/promises";
import { basename, dirname, join } from "node:path";

/** Has a file filled, which appears whole and on the disk when this returns. Else one that exists stays as it is. */
export async function writeWhole<Result>(
  path: string,
  mode: number | undefined,
  fill: (file: FileHandle) => Promise<Result>,
): Promise<Result> {
  const part = join(dirname(path), `.${basename(path)}.part-${crypto.randomUUID().slice(0, 8)}`);
  const file = await open(part, "wx", mode);
  try {
    // The umask may have taken from it.
    if (mode !== undefined) await file.chmod(mode);
    const result = await fill(file);
    await file.sync();
    await file.close();
    await rename(part, path);
    return result;
  } finally {
    await file.close();
    await rm(part, { force: true });
  }
}
