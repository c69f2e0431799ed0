/** Takes what comes one by one, and gives it on together: the first at once, and then at most once in `everyMs`. */
export class Throttle<Item> {
  #waiting: Item[] = [];
  #timer: ReturnType<typeof setTimeout> | undefined;
  #given = -Infinity;

  constructor(
    readonly everyMs: number,
    readonly give: (items: readonly Item[]) => void,
  ) {}

  add(item: Item): void {
    this.#waiting.push(item);
    this.#timer ??= setTimeout(() => this.#giveAll(), this.#given + this.everyMs - performance.now());
  }

  #giveAll(): void {
    const items = this.#waiting;
    this.#waiting = [];
    this.#timer = undefined;
    this.#given = performance.now();
    this.give(items);
  }

  /** Drops what still waits. */
  end(): void {
    clearTimeout(this.#timer);
  }
}
