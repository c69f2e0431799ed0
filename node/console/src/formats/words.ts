/** How things are called in sentences. */

import type { Identity } from "minidlt/browser";

export function nameOf({ name, organisation }: Identity): string {
  return `${name}@${organisation}`;
}

/** Writes `1 record` or `1,200 records`. */
export function counted(count: number | bigint, noun: string): string {
  return `${count.toLocaleString()} ${noun}${Number(count) === 1 ? "" : "s"}`;
}

/** Writes `a, b and c`. */
export function enumerate(words: readonly string[], joint: "and" | "or" = "and"): string {
  return words.length < 2 ? words.join() : `${words.slice(0, -1).join(", ")} ${joint} ${words.at(-1)}`;
}

/** Writes `18 bytes` or `2.4 MB`. */
export function sizeInWords(bytes: number): string {
  if (bytes < 1000) return counted(bytes, "byte");
  const [unit, size] = bytes < 1e6 ? (["kB", 1e3] as const) : (["MB", 1e6] as const);
  return `${(bytes / size).toLocaleString(undefined, { maximumFractionDigits: 1 })} ${unit}`;
}

/** Makes a sentence of what a node says. A name at its beginning stays as it is. */
export function sentence(text: string): string {
  return text.replace(/^[a-z](?=[a-z]* )/, (first) => first.toUpperCase()).replace(/(?<![.!?])$/, ".");
}

export function capitalised(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
