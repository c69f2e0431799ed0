/** Ends what takes too long. */
export class Watchdog {
  readonly #end: () => void;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(end: () => void) {
    this.#end = end;
  }

  /** Waits so long for the next sign of life. */
  expect(withinMs: number): void {
    this.stop();
    this.#timer = setTimeout(this.#end, withinMs);
  }

  stop(): void {
    clearTimeout(this.#timer);
  }
}
