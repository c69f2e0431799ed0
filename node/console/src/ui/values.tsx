import { type Identity, visible, writeJson } from "minidlt/browser";
import type { ComponentChildren } from "preact";

import { href } from "../browser/router.js";
import { useDisplayNames } from "../ledger/display-names.js";

/** A member, which leads to its entry. Its display name never stands without its identity. */
export function Member({ of: { name, organisation }, kind = "users" }: MemberProps) {
  const called = useDisplayNames().names.get(`${name}@${organisation}`);
  return (
    <a href={href(kind, `${name}@${organisation}`)}>
      {called !== undefined && (
        <>
          <bdi>{called}</bdi> (
        </>
      )}
      {name}
      <wbr />@{organisation}
      {called !== undefined && ")"}
    </a>
  );
}

interface MemberProps {
  readonly of: Identity;
  readonly kind?: "users" | "nodes";
}

/** A transaction's id, which leads to it. Only its beginning is seen, but whoever copies it gets all of it. */
export function TransactionLink({ id }: { readonly id: string }) {
  return (
    <a class="mono id" href={href("transaction", id)} title={id}>
      {id}
    </a>
  );
}

interface BlockLinkProps {
  readonly height: number;
  /** What is shown. Default: the height. */
  readonly children?: ComponentChildren;
}

/** Leads to a block. */
export function BlockLink({ height, children = height }: BlockLinkProps) {
  return <a href={href("ledger", "block", String(height))}>{children}</a>;
}

/** Anything as JSON, as text. */
export function Json({ value }: { readonly value: unknown }) {
  return <pre>{visible(writeJson(value, 2))}</pre>;
}
