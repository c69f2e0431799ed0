import { type Followed, isThere } from "../../ledger/status.js";
import { Time } from "../../ui/time.js";

/** Says from when the numbers below it are, if the node does not tell newer ones. */
export function AsOf({ followed }: { readonly followed: Followed }) {
  const { at } = followed;
  if (isThere(followed) || at === undefined) return null;
  return (
    <p class="quiet small">
      as it was at <Time ms={at} short />
    </p>
  );
}
