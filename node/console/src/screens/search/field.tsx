import { useLayoutEffect, useRef } from "preact/hooks";

import { go } from "../../browser/router.js";
import "./field.css";
import { LONGEST_TEXT } from "./hits.js";

/** The field at the top of each screen. `text` is what the screen shows the results of. */
export function SearchField({ text }: { readonly text: string }) {
  const input = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => void (input.current!.value = text), [text]);
  useLayoutEffect(() => {
    const focus = (event: KeyboardEvent) => {
      const isTyping = event.target instanceof Element && event.target.closest("input, textarea, select, dialog");
      if (event.key !== "/" || event.ctrlKey || event.metaKey || isTyping) return;
      event.preventDefault();
      input.current?.focus();
      input.current?.select();
    };
    addEventListener("keydown", focus);
    return () => removeEventListener("keydown", focus);
  }, []);
  return (
    <form
      class="search-field"
      role="search"
      aria-label="Everywhere"
      onSubmit={(event) => {
        event.preventDefault();
        const typed = input.current?.value.trim();
        if (typed) go("search", typed);
      }}
    >
      <svg viewBox="0 0 16 16" aria-hidden="true">
        <circle cx="7" cy="7" r="4.5" />
        <path d="m10.5 10.5 3.5 3.5" />
      </svg>
      <input
        ref={input}
        type="search"
        aria-label="Find anything"
        aria-keyshortcuts="/"
        placeholder="Find a key, a value, a name or an id"
        maxLength={LONGEST_TEXT}
        autocomplete="off"
        autocapitalize="off"
        spellcheck={false}
      />
      <kbd aria-hidden="true">/</kbd>
    </form>
  );
}
