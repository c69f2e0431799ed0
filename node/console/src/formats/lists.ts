export function listsOf<Key, Item>(pairs: readonly (readonly [Key, Item])[]): ReadonlyMap<Key, readonly Item[]> {
  const lists = new Map<Key, Item[]>();
  for (const [key, item] of pairs) if (!lists.get(key)?.push(item)) lists.set(key, [item]);
  return lists;
}
