/** Requests to the node that serves this page, for what the ledger's client does not cover. */

import { type Problem, parseJson, writeJson } from "minidlt/browser";

import { takePrefetched } from "./prefetch.js";

/** How long to wait for a node that is busy or builds its index, and how long between two questions. */
export const TIMEOUT_MS = 10_000;
const PAUSE_MS = 500;

/** What a node answers instead of doing it. */
export class NodeProblem extends Error {
  constructor(readonly problem: Problem) {
    super(problem.detail ?? problem.title);
  }
}

/** The event of the window by which the session may have ended. */
export const CHECK_SESSION = "minidlt-check-session";

export function checkSession(): void {
  dispatchEvent(new Event(CHECK_SESSION));
}

export async function get<Contents>(path: string, signal?: AbortSignal): Promise<Contents> {
  return ask(path, { signal: signal ?? null });
}

export async function getWhenReady<Contents>(path: string, signal: AbortSignal): Promise<Contents> {
  for (const end = performance.now() + TIMEOUT_MS; ;) {
    try {
      return await get<Contents>(path, signal);
    } catch (error) {
      const isBusy = error instanceof NodeProblem && [429, 503].includes(error.problem.status ?? 0);
      if (!isBusy || performance.now() > end) throw error;
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
    }
  }
}

/** Returns nothing if the node answers with one of these statuses. */
export async function getIfThere<Contents>(
  path: string,
  signal: AbortSignal,
  absent: readonly number[] = [404],
): Promise<Contents | undefined> {
  try {
    return await get<Contents>(path, signal);
  } catch (error) {
    if (error instanceof NodeProblem && absent.some((status) => status === error.problem.status)) return undefined;
    throw error;
  }
}

/** Returns an answer exactly as the node gave it. */
export async function getText(path: string): Promise<string> {
  const response = await request(path);
  if (response.ok) return response.text();
  throw await problemOf(response);
}

export type Send = <Contents>(method: "POST" | "PUT", path: string, body?: unknown) => Promise<Contents>;

export async function send<Contents>(
  method: "POST" | "PUT",
  path: string,
  body?: unknown,
  headers: Readonly<Record<string, string>> = {},
): Promise<Contents> {
  const json = { ...headers, "content-type": "application/json" };
  return ask(path, { method, headers, ...(body !== undefined && { headers: json, body: writeJson(body) }) });
}

async function ask<Contents>(path: string, init: RequestInit): Promise<Contents> {
  const response = await request(path, init);
  if (!response.ok) throw await problemOf(response);
  return (response.status === 204 ? undefined : parseJson(await response.text())) as Contents;
}

async function request(path: string, init?: RequestInit): Promise<Response> {
  try {
    const early = takePrefetched(path)?.catch(() => fetch(path, init));
    return await (early ?? fetch(path, init));
  } catch (error) {
    // The browser's own words for a lost connection tell nobody anything.
    throw error instanceof TypeError ? new Error("This node is not responding.", { cause: error }) : error;
  }
}

async function problemOf(response: Response): Promise<NodeProblem> {
  if (response.status === 401 || response.status === 403) checkSession();
  const said = (await response.json().catch(() => undefined)) as Partial<Problem> | undefined;
  return new NodeProblem({ title: `HTTP status ${response.status}`, ...said, status: response.status });
}
