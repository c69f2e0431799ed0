import type { api } from "minidlt/browser";

/** What two people read to each other to know that they mean the same public key: its first digits, after its kind. */
export function KeyCode({ of, isLong }: { readonly of: string; readonly isLong?: boolean }) {
  return (
    <span class="key-code">
      {of
        .slice(2, isLong ? 34 : 14)
        .toUpperCase()
        .match(/.{4}/g)
        ?.join(" ")}
    </span>
  );
}

/** The fingerprint of a request to join, as `minidlt join` prints it. */
export function Fingerprint({ of: { moves, recovery_key, admin_key } }: { readonly of: api.JoinRequest }) {
  return <KeyCode of={(moves && recovery_key) || admin_key} isLong />;
}
