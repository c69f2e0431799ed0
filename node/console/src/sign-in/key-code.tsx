/** What two people read to each other to know that they mean the same public key: its first digits, after its kind. */
export function KeyCode({ of }: { readonly of: string }) {
  return <span class="key-code">{of.slice(2, 14).toUpperCase().match(/.{4}/g)?.join(" ")}</span>;
}
