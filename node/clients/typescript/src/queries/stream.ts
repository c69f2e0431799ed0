/** The stream of blocks and events, continued after every break. */

import { parseJson } from "../encoding/json.js";
import { LedgerError, Unreachable, lost } from "../errors.js";
import type { Node } from "../platform.js";
import { pause } from "../support/pause.js";
import { AnySignal } from "../support/signals.js";
import { Watchdog } from "../support/watchdog.js";
import { type Connection, type Query, isTransient, mayBeThisNodes } from "../transport/connection.js";
import { isCurrent } from "../transport/status.js";

const PAUSE_MS = 500;
// A connection that held so long was sound, also if no frame came. But its node may be cut off from the others.
const SILENT_MS = 15_000;

/** What a node has sent. */
export interface Delivery<Frame> {
  /** The address of the node. */
  readonly node: string;
  readonly frame: Frame;
}

export interface StreamOptions {
  readonly signal?: AbortSignal | undefined;
  /** Throws if the frames of a node are not to be read from this height on. */
  readonly check?: (node: Node, next: number, signal: AbortSignal) => Promise<void>;
  /** Throws if the next frame can never come. Is asked after each silence. */
  readonly checkSilence?: (node: Node, signal: AbortSignal) => Promise<void>;
}

/** Yields the frames from a height on, each once and in order, also across broken connections. */
export async function* follow<Frame extends { readonly height: number }>(
  connection: Connection,
  start: number | Promise<number>,
  query: Query,
  streamOptions: StreamOptions = {},
): AsyncGenerator<Delivery<Frame>, never> {
  using end = new AnySignal(connection.closing, streamOptions.signal);
  const { signal } = end;
  // Contracts and types have no events in most blocks.
  const hasAllBlocks = query.contract === undefined && query.revisions === undefined;
  let next = await start;
  let brokenSince: number | undefined;
  for (;;) {
    const failures: LedgerError[] = [];
    for (const node of connection.nodes) {
      let failure: LedgerError;
      let begin = Infinity;
      try {
        await streamOptions.check?.(node, next, signal);
        begin = performance.now();
        const path = connection.pathWith("/v1/events", { from: next, ...query });
        for await (const text of framesOf(node, path, connection, signal, streamOptions)) {
          const frame = parseJson(text) as Frame;
          if (frame.height < next) continue;
          if (hasAllBlocks && frame.height > next) throw new Unreachable(`${node.url} left out block ${next}`);
          next = frame.height + 1;
          brokenSince = undefined;
          yield { node: node.url, frame };
        }
        failure = new Unreachable(`${node.url} ended the stream`);
      } catch (error) {
        signal.throwIfAborted();
        const reason: unknown = lost(node.url, error);
        if (!mayBeThisNodes(reason)) throw reason;
        failure = reason;
      }
      const now = performance.now();
      if (brokenSince === undefined || now - begin > SILENT_MS) brokenSince = now;
      if (now - brokenSince > connection.patienceMs) throw failure;
      failures.push(failure);
    }
    if (!failures.some(isTransient)) throw failures[0] ?? new LedgerError("there is no node");
    await pause(PAUSE_MS, signal);
  }
}

/** Yields the frames of a node. Ends with an error if it is not current, and another one of the user's nodes is. */
async function* framesOf(
  node: Node,
  path: string,
  connection: Connection,
  signal: AbortSignal,
  { checkSilence }: StreamOptions,
): AsyncGenerator<string, void> {
  const leaving = new AbortController();
  using end = new AnySignal(signal, leaving.signal);
  const look = async () => {
    try {
      await checkSilence?.(node, end.signal);
      await leaveIfStale(node, connection, end.signal);
    } catch (error) {
      leaving.abort(error);
    }
    if (!end.signal.aborted) watchdog.expect(SILENT_MS);
  };
  const watchdog = new Watchdog(() => void look());
  const isLookedAt = checkSilence !== undefined || connection.nodes.length > 1;
  try {
    if (isLookedAt) watchdog.expect(SILENT_MS);
    for await (const frame of node.frames(path, end.signal)) {
      watchdog.stop();
      yield frame;
      if (isLookedAt) watchdog.expect(SILENT_MS);
    }
    end.signal.throwIfAborted();
  } finally {
    leaving.abort();
    watchdog.stop();
  }
}

async function leaveIfStale(node: Node, connection: Connection, signal: AbortSignal): Promise<void> {
  if (connection.nodes.length === 1 || (await isCurrent(node, signal)) !== false) return;

  for (const other of connection.nodes) {
    if (other === node || !(await isCurrent(other, signal))) continue;
    connection.leave(node.url);
    throw new Unreachable(`${node.url} may lack the latest blocks`);
  }
}
