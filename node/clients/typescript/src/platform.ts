/**
 * What differs between Node.js and web pages. The `imports` of package.json choose who provides it as `#platform`:
 * `platform-node.ts` or `platform-browser.ts`. Likewise `#nodes`, whose `nodesOf` returns the nodes of a user before they
 * are connected: `transport/tls-node.ts` or `transport/web-node.ts`.
 */

import type { Attachment } from "./encoding/private-content.js";
import type { Member } from "./encoding/transaction.js";

export interface Platform {
  /** Reads how large a file is, and its hash. */
  attachmentOf(file: Attachable): Promise<Attachment>;
  /** Yields a file in pieces. */
  read(path: string): AsyncIterable<Uint8Array>;
  /** Makes a file that only its owner can read. It appears only if `fill` succeeds. */
  write<Result>(path: string, fill: (keep: Receive) => Promise<Result>): Promise<Result>;
  /** Returns the code of the verifier. */
  verifierCode(): Promise<Uint8Array<ArrayBuffer>>;
  /** Lets connections have their turn during long work. */
  turn(): Promise<void>;
  /** Prepares for many listeners of the same signals. */
  expectListeners(signals: readonly AbortSignal[]): void;
  /** Warns whoever runs the program. In web pages, nobody would see it: there it is thrown as a `LedgerError`. */
  warn(text: string): void;
  /** Warns of something that must not stop the program. It never throws. */
  log(text: string): void;
}

/** A user with its key, and the nodes that it talks to. */
export interface User extends Member {
  /** For a hosted member: the organisation whose nodes count as those of the user's. */
  readonly host?: string | undefined;
  /**
   * The addresses of its nodes, such as `https://localhost:3401`. Default: the node from which the page comes. Then
   * transactions have the private records that this node shows, and no others.
   */
  readonly nodes?: readonly string[];
  /** The text of the network's genesis file. */
  readonly genesis: string;
}

/** A file. Only Node.js can read one by its path. */
export type Attachable = File | string;

/** Takes the piece of a file that begins at a place. At 0, the file begins anew. */
export type Receive = (piece: Uint8Array, at: number) => Promise<void> | void;

/** One node of the network, and the connections with it. Whatever breaks them is thrown as a `LedgerError`. */
export interface Node {
  /** Its address. */
  readonly url: string;
  /** Asks once. Throws `Unanswered` if the node may have been asked. */
  ask(question: Question): Promise<Answer>;
  /** Returns the organisation that runs it. */
  owner(signal: AbortSignal): Promise<string>;
  /** Opens a stream, and yields its frames until it ends. Throws the reason if the node refuses it. */
  frames(path: string, signal: AbortSignal): AsyncGenerator<string, void>;
  close(): Promise<void>;
}

/** What is asked of a node. */
export interface Question {
  readonly method: "GET" | "POST" | "PUT";
  readonly path: string;
  /** The content type of the body. */
  readonly type?: string | undefined;
  readonly body?: Uint8Array | string | undefined;
  /** A file to send as the body. */
  readonly file?: Attachable | undefined;
  /** Takes the body of a good answer, which may then have any size. */
  readonly receive?: Receive | undefined;
  readonly signal: AbortSignal;
}

/** What it answered. */
export interface Answer {
  /** The address of the node. */
  readonly node: string;
  readonly status: number;
  readonly retryAfterMs?: number;
  /** Of a receipt: how many of its revisions were replaced. */
  readonly superseded?: number;
  /** Why the node is not current, if it answered all the same. */
  readonly stale?: string | undefined;
  readonly body: Uint8Array;
}

export const SUPERSEDED_HEADER = "minidlt-superseded";
export const STALE_HEADER = "minidlt-stale";
export const CONNECT_TIMEOUT_MS = 5000;
// A node waits for a commit for 20 s at most before it answers.
export const ANSWER_TIMEOUT_MS = 35_000;
/** How long an answer may take to begin. Before a file, a node may have to send or take others. */
export const answerTimeoutOf = ({ path, receive }: Question): number =>
  receive || path.includes("/attachments/") ? 3_600_000 : ANSWER_TIMEOUT_MS;
// The largest answer that is kept in memory is an attachment. The largest block as JSON is smaller.
export const MAX_ANSWER_BYTES = 512 << 20;
// A node sends a frame or a ping at least every 20 s.
export const QUIET_MS = 60_000;
