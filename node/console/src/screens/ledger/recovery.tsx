import type { api } from "minidlt/browser";

import { enumerate, nameOf } from "../../formats/words.js";
import { Notice } from "../../ui/notice.js";

/** Reports a recovery, if one of these blocks is the first after it. */
export function RecoveryNotice({ among }: { readonly among: readonly (api.Block | api.GenesisBlock)[] }) {
  const [recovery] = among.flatMap((block) => ("recovery" in block && block.recovery ? [block.recovery] : []));
  if (recovery === undefined) return null;
  const { height, without } = recovery;
  const lost = without.length > 0 ? `, without ${enumerate(without.map(nameOf))}` : "";
  return <Notice>{`The members recovered the network after block ${height}${lost}. The same chain continues.`}</Notice>;
}
