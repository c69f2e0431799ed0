/** Fetches what a search finds, as far as somebody reads. */

import { type Found, Ledger } from "minidlt/browser";
import { useEffect, useRef, useState } from "preact/hooks";

import { useBlockFeed } from "../../ledger/feed.js";
import { useSession } from "../../ledger/session.js";
import { asError } from "../../ui/load.js";
import { everything } from "./export-source.js";
import { type Query, pathOf, without } from "./query.js";

/** How many transactions are fetched at once, as many as the node gives in a page. */
const PORTION = 100;
/** What was found until then is shown during a long search. */
const SHOW_AFTER_MS = 250;
/** How long to wait for a node that is busy or builds its index. */
const TIMEOUT_MS = 10_000;

export interface Findings {
  readonly found: readonly Found[];
  /** There is more to fetch when `paused`. */
  readonly state: "searching" | "paused" | "complete" | "failed";
  readonly error?: Error;
  /** What later blocks hold is new. */
  readonly covered: number;
}

const NOTHING: Findings = { found: [], state: "searching", covered: Infinity };

/** Returns what was found, a function that continues, and one that begins again. */
export function useFindings(query: Query): [findings: Findings, more: () => void, again: () => void] {
  const { user } = useSession().ledger;
  const head = useBlockFeed().height;
  const [findings, setFindings] = useState(NOTHING);
  const [round, setRound] = useState(0);
  const search = useRef<Finder>(undefined);
  const question = without(query, "columns");
  useEffect(() => {
    // What stands in the table stays until there is something new.
    setFindings(({ found }) => ({ found, state: "searching", covered: Infinity }));
    const begun = new Finder(new Ledger(user, { patienceMs: TIMEOUT_MS }), question, head, setFindings);
    search.current = begun;
    void begun.more();
    return () => void begun.end();
  }, [user, pathOf(question).join("/"), round]);
  return [findings, () => void search.current?.more(), () => setRound((round) => round + 1)];
}

class Finder {
  readonly #found: Found[] = [];
  readonly #source: AsyncGenerator<Found, void>;
  #state: Findings["state"] = "paused";
  #hasEnded = false;

  constructor(
    /** Its own, so that closing it ends the search. */
    readonly ledger: Ledger,
    question: Query,
    /** The last block that is known when the search begins. */
    readonly head: number,
    readonly show: (findings: Findings) => void,
  ) {
    this.#source = everything(ledger, question);
  }

  async more(): Promise<void> {
    if (this.#state !== "paused") return;
    this.#state = "searching";
    const timer = setInterval(() => this.#show(), SHOW_AFTER_MS);
    try {
      for (const enough = this.#found.length + PORTION; this.#state === "searching";) {
        const { value, done } = await this.#source.next();
        if (value) this.#found.push(value);
        if (done === true) this.#state = "complete";
        else if (this.#found.length === enough) this.#state = "paused";
      }
      this.#show();
    } catch (error) {
      this.#state = "failed";
      this.#show(asError(error));
    } finally {
      clearInterval(timer);
    }
  }

  #show(error?: Error): void {
    if (this.#hasEnded) return;
    const covered = Math.max(this.head, this.#found[0]?.height ?? 0);
    this.show({ found: [...this.#found], state: this.#state, covered, ...(error && { error }) });
  }

  async end(): Promise<void> {
    this.#hasEnded = true;
    await this.ledger.close();
  }
}
