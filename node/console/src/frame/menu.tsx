import { type Identity, visible } from "minidlt/browser";
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";

import { type Path, href } from "../browser/router.js";
import { nameOf } from "../formats/words.js";
import { useDisplayNames } from "../ledger/display-names.js";
import { useInbox } from "../ledger/inbox.js";
import { useEntries } from "../registry/entries.js";
import { useKnownTypes } from "../registry/record-types.js";
import { SignOut } from "../sign-in/sign-out.js";
import { TypeList } from "./type-list.js";
import "./frame.css";

/** With more record types than this, one can type to find one. */
const MANY_TYPES = 12;

/** Where a link stands: above the record types, below them, or by the person's name. */
export type Section = "work" | "network" | "person";

interface MenuProps {
  readonly links: readonly {
    readonly name: string;
    readonly title: string;
    readonly section: Section;
    readonly isCurrent: boolean;
  }[];
  /** The record type under which the screen is found that is shown. */
  readonly type?: string | undefined;
  /** The title of the link under which the screen is found that is shown. */
  readonly title: string;
  readonly who?: Identity;
  /** Whether the person only works with records. The network's pages are then folded away. */
  readonly isClerk?: boolean;
}

/** The screens: a list at the side, or behind a button where there is no room for it. */
export function Menu({ links, type, title, who, isClerk = false }: MenuProps) {
  const waiting = useInbox().count;
  const { names } = useDisplayNames();
  const types = useKnownTypes();
  const [wanted, setWanted] = useState("");
  const found = types.filter(({ name, title }) => `${title} ${name}`.toLowerCase().includes(wanted.toLowerCase()));
  const [isOpen, setOpen] = useState(false);
  const [isUnfolded, unfold] = useState(false);
  const isFoldable = isClerk && !links.some(({ section, isCurrent }) => section === "network" && isCurrent);
  const place = useRef<HTMLElement>(null);
  const button = useRef<HTMLButtonElement>(null);
  useLayoutEffect(() => {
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
  const leadsTo = (isCurrent: boolean, ...path: Path) => ({
    href: href(...path),
    "aria-current": isCurrent ? ("page" as const) : undefined,
    // Also if this is the screen that is shown.
    onClick: () => setOpen(false),
  });
  const linksOf = (wanted: Section) =>
    links
      .filter(({ section }) => section === wanted)
      .map(({ name, title, isCurrent }) => {
        const Link = name === "balances" ? BalancesLink : "a";
        return (
          <Link key={name} {...leadsTo(isCurrent, name)}>
            {title}
            {name === "inbox" && <Waiting count={waiting} />}
          </Link>
        );
      });
  return (
    <nav class={`side ${isOpen ? "open" : ""}`} aria-label="Main menu" ref={place}>
      <div class="bar">
        <p class="name">minidlt</p>
        {links.length > 0 && (
          <button ref={button} aria-expanded={isOpen} aria-controls="screens" onClick={() => setOpen(!isOpen)}>
            <span class="unseen">Menu, current page: </span>
            <bdi>{visible(types.find(({ name }) => name === type)?.title ?? title)}</bdi>
            <Waiting count={waiting} />
            <span class="arrow" aria-hidden="true" />
          </button>
        )}
      </div>
      <div class="screens" id="screens">
        {linksOf("work")}
        {types.length > 0 && (
          <div class="types" role="group" aria-labelledby="types">
            <p class="caption" id="types">
              Records
            </p>
            {types.length > MANY_TYPES && (
              <input
                type="search"
                aria-label="Find a record type"
                placeholder="Find a type"
                value={wanted}
                onInput={({ currentTarget }) => setWanted(currentTarget.value)}
              />
            )}
            <TypeList count={found.length}>
              {found.map(({ name, title }) => (
                <a key={name} {...leadsTo(name === type, "records", name)} title={name}>
                  <bdi>{visible(title)}</bdi>
                  {types.some((other) => other.title === title && other.name !== name) && (
                    <span class="quiet small"> {name}</span>
                  )}
                </a>
              ))}
              {found.length === 0 && <p class="caption">No matching types.</p>}
            </TypeList>
          </div>
        )}
        {links.length > 0 && (
          <div class="network" role="group" aria-labelledby="network">
            {isFoldable ? (
              <button class="plain caption" id="network" aria-expanded={isUnfolded} onClick={() => unfold(!isUnfolded)}>
                Network<span aria-hidden="true">{isUnfolded ? " ▴" : " ▾"}</span>
              </button>
            ) : (
              <p class="caption" id="network">
                Network
              </p>
            )}
            {(!isFoldable || isUnfolded) && linksOf("network")}
          </div>
        )}
        {who && (
          <div class="who">
            <p>
              <bdi>{names.get(nameOf(who))}</bdi> <span>{nameOf(who)}</span>
            </p>
            {linksOf("person")}
            <SignOut />
          </div>
        )}
      </div>
    </nav>
  );
}

function BalancesLink(link: { readonly href: string; readonly children: ComponentChildren }) {
  return useEntries("books").length > 0 ? <a {...link} /> : null;
}

function Waiting({ count }: { readonly count: string }) {
  if (!count) return null;
  return (
    <span class="mark warn">
      {count}
      <span class="unseen"> waiting for you</span>
    </span>
  );
}
