/** A person's choices of layout, which outlive the tab. A browser that forbids this keeps nothing. */

import { useState } from "preact/hooks";

type Choice = readonly string[] | undefined;

function read(item: string): Choice {
  try {
    const value: unknown = JSON.parse(localStorage.getItem(item) ?? "null");
    return Array.isArray(value) ? value.map(String) : undefined;
  } catch {
    return undefined;
  }
}

/** Returns a list of texts, and a function that replaces it or, without a list, forgets it. */
export function usePreference(name: string): readonly [Choice, (choice: Choice) => void] {
  const item = `minidlt-${name}`;
  const [choice, setChoice] = useState(() => read(item));
  const choose = (choice: Choice) => {
    setChoice(choice);
    try {
      if (choice) localStorage.setItem(item, JSON.stringify(choice));
      else localStorage.removeItem(item);
    } catch {
      // The choice then lasts as long as the page.
    }
  };
  return [choice, choose];
}
