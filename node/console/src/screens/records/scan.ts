/** Reads the pages of a source as far as somebody wants, and can be stopped and continue. */

import type { api } from "minidlt/browser";

import { mergeGaps } from "../../ledger/gaps.js";
import { asError } from "../../ui/load.js";
import { Observable } from "../../ui/observable.js";
import { type Page, type RecordRow, type Source, countSuperseded, pagesOf } from "./source.js";

const PROGRESS_MS = 250;

export class Scan extends Observable {
  /** It begins with the first call of `read`. There may be more when it is `paused`. */
  state: "reading" | "paused" | "complete" | "failed" = "reading";
  error: Error | undefined;
  /** Known with the first page. */
  height: number | undefined;
  /** Of all pages so far. */
  count = 0;
  cost = 0;
  gaps: api.Gaps | undefined;
  superseded = 0;

  readonly #end = new AbortController();
  readonly #pages: AsyncGenerator<Page, void>;
  #isEnough = () => true;
  #isRunning = false;

  constructor(
    readonly source: Source,
    readonly take: (rows: readonly RecordRow[]) => void,
  ) {
    super();
    this.#pages = pagesOf(source, this.#end.signal);
  }

  /** Reads until it is enough, or to the end. */
  read(isEnough: () => boolean = () => false): void {
    if (this.state === "complete" || this.state === "failed") return this.tell();
    this.#isEnough = isEnough;
    this.state = isEnough() ? "paused" : "reading";
    this.tell();
    if (!this.#isRunning && this.state === "reading") void this.#run();
  }

  /** A page that is on its way still counts. */
  pause(): void {
    this.read(() => true);
  }

  end(): void {
    this.#isEnough = () => true;
    this.#end.abort();
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    const timer = setInterval(() => this.tell(), PROGRESS_MS);
    try {
      while (this.state === "reading") {
        const { value: page } = await this.#pages.next();
        if (page) this.#add(page);
        if (!page || page.isLast) this.state = "complete";
        else if (this.#isEnough()) this.state = "paused";
      }
    } catch (error) {
      [this.state, this.error] = ["failed", asError(error)];
    }
    clearInterval(timer);
    this.#isRunning = false;
    this.tell();
  }

  #add({ rows, height, cost, gaps }: Page): void {
    this.take(rows);
    this.height ??= height;
    this.count += rows.length;
    this.cost += cost;
    this.gaps = mergeGaps(this.gaps, gaps);
    this.superseded += countSuperseded(rows);
  }
}
