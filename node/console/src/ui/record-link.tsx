import { type api, visible } from "minidlt/browser";
import type { ComponentChildren } from "preact";

import { href } from "../browser/router.js";

/** What leads to the page of a keyed record. */
export interface RecordAddress extends Pick<api.KeyedRecord, "type" | "name"> {
  /** Of a private record. */
  readonly holders?: readonly string[] | undefined;
  /** One that revised a private record whose owner is not known. Several holders may have its key. */
  readonly revisedBy?: string | undefined;
}

export function recordHref({ type, name, holders, revisedBy }: RecordAddress): string {
  return href("record", type, name, ...(holders ? [holders.join(), ...(revisedBy ? [revisedBy] : [])] : []));
}

interface RecordLinkProps {
  readonly to: RecordAddress & { readonly key?: string };
  /** Default: its key. */
  readonly children?: ComponentChildren;
}

export function RecordLink({ to, children = <bdi>{visible(to.key ?? to.name)}</bdi> }: RecordLinkProps) {
  return <a href={recordHref(to)}>{children}</a>;
}
