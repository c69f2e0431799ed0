/** What a node tells of itself. */

import type * as api from "../api.js";
import { parseJson } from "../encoding/json.js";
import { Unanswered } from "../errors.js";
import type { Node, User } from "../platform.js";
import { AnySignal } from "../support/signals.js";
import { Watchdog } from "../support/watchdog.js";
import { accepted, textOf } from "./problems.js";

// A node that takes longer is as good as gone.
const PATIENCE_MS = 10_000;

export async function statusOf(node: Node, signal: AbortSignal): Promise<api.Status> {
  const late = new AbortController();
  using end = new AnySignal(signal, late.signal);
  const watchdog = new Watchdog(() => late.abort(new Unanswered(`${node.url}: its status request timed out`)));
  watchdog.expect(PATIENCE_MS);
  try {
    const answer = await node.ask({ method: "GET", path: "/v1/status", signal: end.signal });
    return parseJson(textOf(accepted(answer))) as api.Status;
  } finally {
    watchdog.stop();
  }
}

/** Whether a node says that it is current. `undefined` if it does not answer. */
export async function isCurrent(node: Node, signal: AbortSignal): Promise<boolean | undefined> {
  try {
    const { stale } = await statusOf(node, signal);
    return stale === undefined;
  } catch {
    signal.throwIfAborted();
    return undefined;
  }
}

/** A node's owner or, if that is the user's host, the user's organisation. */
export function servedBy(owner: string, { host, identity }: User): string {
  return owner === host ? identity.organisation : owner;
}
