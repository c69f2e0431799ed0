import { useLayoutEffect, useState } from "preact/hooks";

/** Something that changes by itself, and that components show. */
export class Observable {
  readonly #followers = new Set<() => void>();

  /** Reports each change, until the function that it returns is called. */
  follow(tell: () => void): () => void {
    this.#followers.add(tell);
    return () => this.#followers.delete(tell);
  }

  protected tell(): void {
    for (const tell of this.#followers) tell();
  }
}

/** Draws the component again when something changes. */
export function useObservable(observable: Observable | undefined): void {
  const [, setRound] = useState(0);
  // At once, so that no change is missed before.
  useLayoutEffect(() => observable?.follow(() => setRound((round) => round + 1)), [observable]);
}
