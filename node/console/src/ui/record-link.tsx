import { type api, visible } from "minidlt/browser";
import type { ComponentChildren } from "preact";

import { href } from "../browser/router.js";

/** What leads to the page of a keyed record. */
export interface RecordAddress extends Pick<api.KeyedRecord, "type" | "name"> {
  /** The current or first holders of a private record. */
  readonly holders?: readonly string[] | undefined;
}

export function recordPath({ type, name, holders }: RecordAddress): readonly string[] {
  return ["record", type, name, ...(holders ? [holders.join()] : [])];
}

export function recordHref(address: RecordAddress): string {
  return href(...recordPath(address));
}

interface RecordLinkProps {
  readonly to: RecordAddress & { readonly key?: string };
  /** Default: its key. */
  readonly children?: ComponentChildren;
}

export function RecordLink({ to, children = <bdi>{visible(to.key ?? to.name)}</bdi> }: RecordLinkProps) {
  return <a href={recordHref(to)}>{children}</a>;
}
