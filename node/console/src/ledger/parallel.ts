/** Limit: how many requests are on their way at once. A browser has six connections to a node. */
export const AT_ONCE = 4;

/** Works on all items, a few at a time. */
export async function inParallel<Item>(items: readonly Item[], work: (item: Item) => Promise<void>): Promise<void> {
  const left = items.values();
  const worker = async () => {
    for (const item of left) await work(item);
  };
  await Promise.all(Array.from({ length: AT_ONCE }, worker));
}
