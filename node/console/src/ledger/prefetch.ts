/** What the console begins with, asked for before the rest of the program has run, which takes longer than the answers. */

/** Whoever comes later wants a newer answer. */
const KEPT_MS = 4000;

/** Limit: how many proposals the inbox fetches and draws at once. */
export const INBOX_PAGE = 50;

const paths = ["/v1/me", "/v1/status", "/v1/nodes"];
if (globalThis.location?.hash === "#/inbox")
  paths.push(`/v1/proposals?folder=asks_you&limit=${INBOX_PAGE}&complete=false`);

const signal = AbortSignal.timeout(KEPT_MS);
const asked = new Map(paths.map((path) => [path, fetch(path, { signal })]));
// Whoever takes an answer hears of a failure.
for (const answer of asked.values()) answer.catch(() => undefined);
signal.addEventListener("abort", dropPrefetched);

/** The answers were for whoever had signed in then. */
export function dropPrefetched(): void {
  asked.clear();
}

/** Returns the answer to an early question, once. */
export function takePrefetched(path: string): Promise<Response> | undefined {
  const answer = asked.get(path);
  asked.delete(path);
  return answer;
}
