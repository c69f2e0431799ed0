/**
 * Leaves out each of `others` once: two items may be equal, and only one of them be among the others.
 *
 * @param keyOf by what items are compared with the others. Default: by themselves
 */
export function without<Item>(
  items: readonly Item[],
  others: readonly unknown[],
  keyOf: (item: Item, at: number) => unknown = (item) => item,
): readonly Item[] {
  const counts = new Map<unknown, number>();
  for (const one of others) counts.set(one, (counts.get(one) ?? 0) + 1);
  return items.filter((item, at) => {
    const key = keyOf(item, at);
    const count = counts.get(key) ?? 0;
    counts.set(key, count - 1);
    return count <= 0;
  });
}
