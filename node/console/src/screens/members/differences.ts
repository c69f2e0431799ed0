type Values = Readonly<Record<string, string | readonly string[]>>;

/** Returns the members that differ. The order of lists does not count. */
export function differences<Set extends Values>(before: Set, after: Set): Partial<Set> {
  const text = (value: string | readonly string[] = "") =>
    typeof value === "string" ? value : JSON.stringify([...value].sort());
  const differing = Object.entries(after).filter(([name, value]) => text(value) !== text(before[name]));
  return Object.fromEntries(differing) as Partial<Set>;
}
