import { platform } from "#platform";

// Not all browsers have these yet, and what `using` becomes needs them.
const symbols = Symbol as { dispose?: symbol; asyncDispose?: symbol };
symbols.dispose ??= Symbol("Symbol.dispose");
symbols.asyncDispose ??= Symbol("Symbol.asyncDispose");

/** Ends with the first of some signals, until it is disposed of. */
export class AnySignal implements Disposable {
  // AbortSignal.any cannot be disposed of, and some platforms keep its memory for as long as one of the signals lives.
  readonly #end = new AbortController();
  readonly #signals: readonly AbortSignal[];
  readonly #stop = ({ target }: Event) => this.#end.abort((target as AbortSignal).reason);

  constructor(...signals: readonly (AbortSignal | undefined)[]) {
    this.#signals = signals.filter((one) => one !== undefined);
    // Much may wait for the same signal.
    platform.expectListeners(this.#signals);
    for (const one of this.#signals) {
      if (one.aborted) this.#end.abort(one.reason);
      else one.addEventListener("abort", this.#stop);
    }
  }

  get signal(): AbortSignal {
    return this.#end.signal;
  }

  [Symbol.dispose](): void {
    for (const one of this.#signals) one.removeEventListener("abort", this.#stop);
  }
}
