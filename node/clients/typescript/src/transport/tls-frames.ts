/** Websockets of Node.js. */

import type { IncomingMessage } from "node:http";

import { type WebSocket, createWebSocketStream } from "ws";

import type { Refused } from "../errors.js";
import { QUIET_MS } from "../platform.js";
import { refusalOf } from "./problems.js";

const MAX_PROBLEM_BYTES = 64 << 10;

/** Connects. What is not read yet waits at the node, but for one frame. */
export function framesOf(socket: WebSocket, node: string, signal: AbortSignal): Promise<AsyncIterable<string>> {
  const stop = () => socket.terminate();
  signal.addEventListener("abort", stop);
  socket.on("close", () => signal.removeEventListener("abort", stop));
  return new Promise((resolve, reject) => {
    socket.on("error", reject);
    socket.on("unexpected-response", (_, response) => {
      void read(response, node)
        .then(reject, reject)
        .finally(() => socket.terminate());
    });
    socket.on("upgrade", (response) => {
      socket.on("open", () => {
        response.socket.setTimeout(QUIET_MS, () => socket.terminate());
        resolve(createWebSocketStream(socket, { readableObjectMode: true, readableHighWaterMark: 1 }));
      });
    });
  });
}

async function read(response: IncomingMessage, node: string): Promise<Refused> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes > MAX_PROBLEM_BYTES) break;
  }
  return refusalOf({ node, status: response.statusCode ?? 0, body: Buffer.concat(chunks) });
}
