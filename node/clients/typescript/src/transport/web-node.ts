/** The connections with a node, in web pages. The browser sees to certificates. */

import { chunksOf } from "../encoding/bytes.js";
import { Unanswered, Unreachable, lost } from "../errors.js";
import {
  ANSWER_TIMEOUT_MS,
  answerTimeoutOf,
  type Answer,
  type Attachable,
  type Node,
  type Question,
  STALE_HEADER,
  SUPERSEDED_HEADER,
  type User,
} from "../platform.js";
import { Watchdog } from "../support/watchdog.js";
import { bodyOf } from "./body.js";
import { refusalOf } from "./problems.js";
import { servedBy, statusOf } from "./status.js";
import { framesOf } from "./web-frames.js";

// A node takes a file that comes at this speed, 256 KiB in 30 s. Browsers do not tell how far they are.
const SLOWEST_BYTES_PER_MS = (256 << 10) / 30_000;

export function nodesOf(user: User): readonly Node[] {
  return (user.nodes ?? [location.origin]).map((url) => new WebNode(url, user));
}

class WebNode implements Node {
  #owner: string | undefined;

  constructor(
    readonly url: string,
    private readonly user: User,
  ) {
    if (!/^https?:\/\/./.test(url))
      throw new TypeError(`${url}: an address such as https://localhost:3401 is expected`);
  }

  async ask(question: Question): Promise<Answer> {
    const { method, path, type, body, file, receive, signal } = question;
    const end = new AbortController();
    const watchdog = new Watchdog(() => end.abort(new Unanswered(`${this.url}: no answer came in time`)));
    watchdog.expect(answerTimeoutOf(question) + sizeOf(file) / SLOWEST_BYTES_PER_MS);
    try {
      const response = await fetch(new URL(path, this.url), {
        method,
        headers: type === undefined ? {} : { "content-type": type },
        body: (file ?? body ?? null) as BodyInit | null,
        credentials: "include",
        redirect: "error",
        signal: AbortSignal.any([signal, end.signal]),
      });
      const after = Number(response.headers.get("retry-after"));
      return {
        node: this.url,
        status: response.status,
        ...(after > 0 && { retryAfterMs: after * 1000 }),
        superseded: Number(response.headers.get(SUPERSEDED_HEADER)),
        stale: response.headers.get(STALE_HEADER) ?? undefined,
        body: await bodyOf(this.url, watched(response, watchdog), response.status === 200 ? receive : undefined),
      };
    } catch (error) {
      signal.throwIfAborted();
      if (!(error instanceof TypeError)) throw lost(this.url, error);
      // The browser tells a page no more, whatever the reason.
      const isOwn = new URL(this.url).origin === location.origin;
      const hint = isOwn
        ? "the node is unreachable, or your certificate has expired"
        : "its api_origins must name this page, and the browser needs the user's certificate";
      throw new Unanswered(`${this.url}: ${error.message}; ${hint}`, { cause: error });
    } finally {
      watchdog.stop();
    }
  }

  /** No page can see a node's certificate, so this is what the node says. */
  async owner(signal: AbortSignal): Promise<string> {
    if (this.#owner === undefined) {
      this.#owner = (await statusOf(this, signal)).node.organisation;
    }
    return servedBy(this.#owner, this.user);
  }

  async *frames(path: string, signal: AbortSignal): AsyncGenerator<string, void> {
    const address = new URL(path, this.url);
    address.protocol = address.protocol.replace("http", "ws");
    if (yield* framesOf(address, signal)) return;
    // The browser does not tell why there is no websocket. The same question without one does.
    const refusal = refusalOf(await this.ask({ method: "GET", path, signal }));
    // What a node says that would have opened a websocket.
    if (refusal.status !== 400) throw refusal;
    // For this question, unlike for websockets, the browser chose a certificate.
    if (yield* framesOf(address, signal)) return;
    throw new Unreachable(`${this.url}: it opened no websocket: ${refusal.message}`);
  }

  async close(): Promise<void> {
    // The browser keeps the connections.
  }
}

async function* watched({ body }: Response, watchdog: Watchdog): AsyncGenerator<Uint8Array, void> {
  for await (const chunk of chunksOf(body ?? new Blob().stream())) {
    watchdog.expect(ANSWER_TIMEOUT_MS);
    yield chunk;
  }
}

function sizeOf(file: Attachable | undefined): number {
  return file instanceof File ? file.size : 0;
}
