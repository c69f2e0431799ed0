/** Has the browser ask before the page is closed, as long as there is something to lose. */
export class UnloadGuard {
  readonly #ask = (event: Event) => event.preventDefault();

  /** Without a need, browsers can keep the page ready for the way back. */
  ask(isNeeded: boolean): void {
    if (isNeeded) addEventListener("beforeunload", this.#ask);
    else removeEventListener("beforeunload", this.#ask);
  }
}
