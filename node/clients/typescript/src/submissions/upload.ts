/** Sends a transaction, and then the attachments that the node asks for. */

import { platform } from "#platform";

import type * as api from "../api.js";
import type { Attachable } from "../platform.js";
import { AttachmentMissing, AttachmentsOnTheirWay, NotFound } from "../refusals.js";
import { pause } from "../support/pause.js";
import { type Connection, type Request, route } from "../transport/connection.js";

// Another node, to which the transaction went after a failure, may lack the attachments again.
const MAX_UPLOADS = 5;
const UPLOAD_PAUSE_MS = 1000;

/** The attachments of a transaction, by their names. */
export type Files = ReadonlyMap<string, Attachable>;

/** Returns what is signed of files, and the files by their names. */
export async function readAttachments(given: readonly Attachable[] = []) {
  const attachments = await Promise.all(given.map((file) => platform.attachmentOf(file)));
  const files: Files = new Map(attachments.map(({ name }, at) => [name, given[at] as Attachable]));
  if (files.size < given.length) throw new TypeError("two attachments have the same name");
  return { attachments, files };
}

/** Repeats `post`, which sends the transaction with this id, until the node lacks none of its files. */
export async function withUploads<Result>(
  connection: Connection,
  { id, files }: { readonly id: string; readonly files: Files | undefined },
  request: Request,
  post: () => Promise<Result>,
): Promise<Result> {
  const patienceMs = request.patienceMs ?? connection.patienceMs;
  let latest = performance.now() + patienceMs;
  for (let uploads = 0; ;) {
    try {
      return await post();
    } catch (error) {
      if (error instanceof AttachmentsOnTheirWay) {
        // They go on. A record that is submitted anew would need all of them again.
        request.onDoubt?.();
        if (performance.now() > latest) throw error;
        await pause(error.retryAfterMs ?? UPLOAD_PAUSE_MS, request.signal);
        continue;
      }
      if (!(error instanceof AttachmentMissing)) throw error;
      const { missing: names = [] } = error.problem as Partial<api.Problem>;
      const missing = [...(files ?? [])].filter(([name]) => names.includes(name));
      if (missing.length === 0 || uploads === MAX_UPLOADS) throw error;
      if (uploads++ > 0) await pause(UPLOAD_PAUSE_MS, request.signal);
      await upload(connection, id, new Map(missing), request);
      latest = performance.now() + patienceMs;
    }
  }
}

async function upload(connection: Connection, id: string, files: Files, request: Request): Promise<void> {
  const { only, patienceMs, signal } = request;
  for (const [name, file] of files) {
    const path = route`/v1/transactions/${id}/attachments/${name}`;
    try {
      await connection.send("PUT", path, { only, patienceMs, signal, type: "application/octet-stream", file });
    } catch (error) {
      // After a failure, the file went to a node that does not know the transaction yet.
      if (error instanceof NotFound) return;
      throw error;
    }
  }
}
