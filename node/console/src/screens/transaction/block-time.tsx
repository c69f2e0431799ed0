import type { api } from "minidlt/browser";

import { useBlockFeed } from "../../ledger/feed.js";
import { get } from "../../ledger/requests.js";
import { useResource } from "../../ui/load.js";
import { Time } from "../../ui/time.js";

/** When a block was made. A block may be large, so only one of its transactions is fetched. */
export function BlockTime({ height }: { readonly height: number }) {
  const head = useBlockFeed().height;
  const [page] = useResource(
    (signal) =>
      get<api.FoundTransactions>(`/v1/transactions?from=${height}&to=${height}&limit=1&complete=false`, signal),
    [height, head < height],
  );
  const created = page.state === "ready" ? page.value.transactions[0]?.created : undefined;
  return created === undefined ? null : <Time ms={created} />;
}
