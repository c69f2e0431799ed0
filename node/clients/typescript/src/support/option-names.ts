/** The names of all options of a kind. It does not compile if one is missing. */
export type Names<Options> = Readonly<Record<keyof Options, true>>;

/**
 * Returns options if all of them exist. A misspelt one must not be left out: without `privateTo`, everybody gets the
 * record.
 */
export function known<Options extends object>(options: Options, names: Names<Options>): Options {
  const expected = Object.keys(names).join(", ");
  if (typeof options !== "object" || Array.isArray(options)) {
    throw new TypeError(`an object with options is expected, which may have: ${expected}`);
  }
  const unknown = Object.keys(options).filter((name) => !Object.hasOwn(names, name));
  if (unknown.length > 0) throw new TypeError(`unknown option ${unknown.join(", ")}; there are: ${expected}`);
  return options;
}
