import type { Identity } from "minidlt/browser";
import { useEffect, useRef, useState } from "preact/hooks";

import { href } from "../browser/router.js";
import { useProposalCounts } from "../ledger/proposals.js";
import "./frame.css";

interface MenuProps {
  readonly links: readonly { readonly name: string; readonly title: string; readonly isCurrent: boolean }[];
  /** The title of the link under which the screen is found that is shown. */
  readonly title: string;
  readonly who?: Identity;
}

/** The screens: a list at the side, or behind a button where there is no room for it. */
export function Menu({ links, title, who }: MenuProps) {
  const waiting = useProposalCounts()?.asks_you ?? 0;
  const [isOpen, setOpen] = useState(false);
  const place = useRef<HTMLElement>(null);
  const button = useRef<HTMLButtonElement>(null);
  useEffect(() => {
    if (!isOpen) return;
    const end = new AbortController();
    const close = () => setOpen(false);
    const closeOutside = ({ target }: Event) => place.current?.contains(target as Node) || close();
    addEventListener("pointerdown", closeOutside, end);
    addEventListener("focusin", closeOutside, end);
    addEventListener("hashchange", close, end);
    addEventListener(
      "keydown",
      ({ key }) => {
        if (key !== "Escape") return;
        close();
        button.current?.focus();
      },
      end,
    );
    return () => end.abort();
  }, [isOpen]);
  return (
    <nav class={`side ${isOpen ? "open" : ""}`} aria-label="Screens" ref={place}>
      <div class="bar">
        <p class="name">minidlt</p>
        {links.length > 0 && (
          <button ref={button} aria-expanded={isOpen} aria-controls="screens" onClick={() => setOpen(!isOpen)}>
            <span class="unseen">Menu, now at </span>
            {title}
            <Waiting count={waiting} />
            <span class="arrow" aria-hidden="true" />
          </button>
        )}
      </div>
      <div class="screens" id="screens">
        {links.map(({ name, title, isCurrent }) => (
          <a
            key={name}
            href={href(name)}
            aria-current={isCurrent ? "page" : undefined}
            // Also if this is the screen that is shown.
            onClick={() => setOpen(false)}
          >
            {title}
            {name === "inbox" && <Waiting count={waiting} />}
          </a>
        ))}
        {who && (
          <p class="who">
            {who.name}@{who.organisation}
          </p>
        )}
      </div>
    </nav>
  );
}

function Waiting({ count }: { readonly count: number }) {
  if (count === 0) return null;
  return (
    <span class="mark warn">
      {count.toLocaleString()}
      <span class="unseen"> {count === 1 ? "waits" : "wait"} for you</span>
    </span>
  );
}
