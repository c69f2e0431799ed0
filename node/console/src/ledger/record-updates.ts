import { useEffect, useRef, useState } from "preact/hooks";

import { recordTypesIn } from "../formats/operation.js";
import { useBlockFeed } from "./feed.js";

/** Returns a number that changes when records were made or changed: at once, and then at most once in `everyMs`. */
export function useRecordUpdates(everyMs: number): number {
  const { height = 0 } =
    useBlockFeed().blocks.find(({ transactions }) =>
      transactions.some(({ operation }) => operation.private ?? operation.custody ?? recordTypesIn(operation)[0]),
    ) ?? {};
  const [told, tell] = useState(height);
  const last = useRef(-Infinity);
  useEffect(() => {
    if (height <= told) return;
    const give = () => {
      last.current = performance.now();
      tell(height);
    };
    const timer = setTimeout(give, Math.max(0, last.current + everyMs - performance.now()));
    return () => clearTimeout(timer);
  }, [height]);
  return told;
}
