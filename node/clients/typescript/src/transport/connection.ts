/** Requests to the user's nodes: repeated if they are lost, and sent to another node if one fails. */

import { nodesOf } from "#nodes";
import { platform } from "#platform";

import { parseJson } from "../encoding/json.js";
import { scalarOf } from "../encoding/values.js";
import {
  CertificateExpired,
  LedgerError,
  ProxyRefused,
  Refused,
  Unanswered,
  Unreachable,
  Untrusted,
  lost,
} from "../errors.js";
import type { Answer, Node, Question, User } from "../platform.js";
import { pause } from "../support/pause.js";
import { AnySignal } from "../support/signals.js";
import { accepted, textOf } from "./problems.js";

const PAUSE_MS = 250;
const LONGEST_PAUSE_MS = 5000;

/** Parameters of a request. Those that are `undefined` are left out, and a list stands once for each of its items. */
export type Query = Readonly<Record<string, string | number | readonly string[] | undefined>>;

export interface Request extends Pick<Question, "type" | "body" | "file" | "receive"> {
  readonly query?: Query | undefined;
  /** Ask only nodes of these organisations. */
  readonly only?: readonly string[] | undefined;
  /** How long to try. Default: the patience of the connection. */
  readonly patienceMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Is called if a node may have done what it was asked, although it did not say so. */
  readonly onDoubt?: () => void;
}

/** The connections with the nodes of one user. */
export class Connection {
  /** In the order in which they are asked. */
  #nodes: readonly Node[];
  readonly #closing = new AbortController();
  /** The addresses of the nodes that have said that they are not current. */
  readonly #stale = new Set<string>();

  constructor(
    user: User,
    /** How long to try if no node answers. */
    readonly patienceMs: number,
    /** Whether all requests accept an answer that is incomplete or may be out of date. */
    readonly partial = false,
  ) {
    this.#nodes = nodesOf(user);
    if (this.#nodes.length === 0) throw new TypeError("the user has no nodes");
  }

  /** The nodes in the order in which they are asked: one that failed comes last. */
  get nodes(): readonly Node[] {
    return this.#nodes;
  }

  /** Ends what waits when the connections are closed. */
  get closing(): AbortSignal {
    return this.#closing.signal;
  }

  async close(): Promise<void> {
    this.#closing.abort(new LedgerError("the ledger was closed"));
    await Promise.all(this.#nodes.map((node) => node.close()));
  }

  /** Returns the answer to a request as JSON. */
  json<Contents>(path: string, request?: Request): Promise<Contents> {
    return this.ask("GET", path, request, (answer) => parseJson(textOf(answer)) as Contents);
  }

  /** Returns the answer to a request. */
  send(method: Question["method"], path: string, request?: Request): Promise<Answer> {
    return this.ask(method, path, request, (answer) => answer);
  }

  /** Asks the nodes of this organisation, and others only if none of those can be reached. */
  async sendPreferring(owner: string, method: Question["method"], path: string, request: Request): Promise<Answer> {
    const restricted = { ...request, only: [owner] };
    try {
      return await this.send(method, path, { ...restricted, patienceMs: 0 });
    } catch (error) {
      if (error instanceof Refused && !error.mayBeThisNodes) throw error;
      const isBusy = error instanceof Refused && error.isTransient;
      return this.send(method, path, isBusy ? restricted : request);
    }
  }

  /**
   * Sends a request until a node answers it. All requests of this package may be repeated.
   *
   * @param read what to return of the answer. If it throws, the answer makes no sense, and another node is asked.
   */
  async ask<Result>(
    method: Question["method"],
    path: string,
    request: Request = {},
    read: (answer: Answer) => Result,
  ): Promise<Result> {
    using end = new AnySignal(this.closing, request.signal);
    const { signal } = end;
    const latest = performance.now() + (request.patienceMs ?? this.patienceMs);
    let { only } = request;
    for (let longest = PAUSE_MS; ; longest = Math.min(2 * longest, LONGEST_PAUSE_MS)) {
      const failures: LedgerError[] = [];
      // The first node to refuse keeps its place if no other may be asked: it may have been busy for a moment.
      let toLeave: Node | undefined;
      for (const node of this.nodes) {
        try {
          if (only && !only.includes(await node.owner(signal))) continue;
          if (toLeave) this.leave(toLeave.url);
          toLeave = undefined;

          const { query = {}, type, body, file, receive } = request;
          const question = { method, path: this.pathWith(path, query), type, body, file, receive, signal };
          const answer = accepted(await node.ask(question));
          this.#warnIfStale(answer);
          return understood(answer, read);
        } catch (error) {
          // Whoever ends the waiting does not learn what the node did.
          if (signal.aborted) request.onDoubt?.();
          if (!mayBeThisNodes(error)) throw error;
          if (error instanceof Unanswered || (error instanceof Refused && error.status >= 500)) request.onDoubt?.();
          // Only a sibling can have the private records that a node lacks.
          if (!only && error.gaps?.hidden === false) {
            only = [await node.owner(signal)];
            failures.length = 0;
          }
          if (error instanceof Refused && failures.length === 0) toLeave = node;
          else this.leave(node.url);
          failures.push(error);
        }
      }
      const passing = failures.filter(isTransient);
      const wait = Math.min(...passing.map((failure) => (failure as Partial<Refused>).retryAfterMs ?? longest));
      const failure = passing[0] ?? failures[0];
      if (failure === undefined) {
        throw new LedgerError(`none of the user's nodes is one of ${only?.join(" or ")}: add one`);
      }
      // If nothing passes, there is nothing to wait for.
      if (performance.now() + wait > latest) throw failure;
      await pause(wait, signal);
    }
  }

  #warnIfStale({ node, stale }: Answer): void {
    if (stale === undefined || this.#stale.has(node)) return;

    this.#stale.add(node);
    platform.log(`${node}: ${stale}`);
  }

  /** Adds parameters to a path, with those that all requests have. */
  pathWith(path: string, query: Query): string {
    return pathWith(path, this.partial ? { ...query, partial: "true" } : query);
  }

  /** Returns the organisation that runs a node. It is empty if no certificate tells. */
  async ownerOf(url: string): Promise<string> {
    return (await this.#nodes.find((node) => node.url === url)?.owner(this.closing)) ?? "";
  }

  /** Asks this node last from now on. */
  leave(url: string): void {
    const isLeft = (node: Node) => node.url === url;
    this.#nodes = [...this.#nodes.filter((node) => !isLeft(node)), ...this.#nodes.filter(isLeft)];
  }
}

/** Whether another node may answer better. */
export function mayBeThisNodes(error: unknown): error is LedgerError {
  return error instanceof Refused ? error.mayBeThisNodes : error instanceof Unreachable || error instanceof Untrusted;
}

/** Whether the same may succeed later. */
export function isTransient(error: LedgerError): boolean {
  if (error instanceof Refused) return error.isTransient;
  return error instanceof Unreachable && !(error instanceof CertificateExpired || error instanceof ProxyRefused);
}

function understood<Result>(answer: Answer, read: (answer: Answer) => Result): Result {
  try {
    return read(answer);
  } catch (error) {
    throw lost(answer.node, error);
  }
}

/** Writes a path in which each value is one part, whatever characters it has. */
export function route(parts: TemplateStringsArray, ...values: readonly string[]): string {
  return String.raw({ raw: parts }, ...values.map((value) => encodeURIComponent(value)));
}

/** Adds parameters to a path. */
function pathWith(path: string, query: Query): string {
  const parameters = new URLSearchParams();
  for (const [name, value] of Object.entries(query)) {
    for (const one of [value ?? []].flat()) parameters.append(name, String(scalarOf(one, name)));
  }
  if (parameters.size === 0) return path;
  return `${path}${path.includes("?") ? "&" : "?"}${parameters.toString()}`;
}
