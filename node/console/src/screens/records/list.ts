/** The rows of a type's table, which follow the ledger where that disturbs nobody. */

import type { Block } from "minidlt/browser";
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";

import { recordTypesIn } from "../../formats/operation.js";
import { useBlockFeed } from "../../ledger/feed.js";
import { useSession } from "../../ledger/session.js";
import type { RecordType } from "../../registry/record-types.js";
import { useObservable } from "../../ui/observable.js";
import { Scan } from "./scan.js";
import { PAGE, type RecordRow, timeOf } from "./source.js";
import { type View, pathOf } from "./view.js";

/** How many rows are shown at first. */
const PORTION = 50;
/** Limit: a table grows no longer. */
export const MAX_SHOWN = 1000;
/** Limit: about so many records are read in order to sort them. */
const MAX_SORTED = 20_000;
/** A table that is shown whole, and took no more work than this, follows by itself, at most so often. */
const FOLLOWED = { cost: 2 * PAGE, everyMs: 2000 };

export interface List {
  readonly scan: Scan;
  /** All that were read. */
  readonly rows: readonly RecordRow[];
  /** How many of them to show. */
  readonly wanted: number;
  /** There is nothing to show yet but, if they are there, the rows of the selection before. */
  readonly isPending: boolean;
  /** Later blocks have records of the type, and it waits to be asked. */
  readonly isBehind: boolean;
  readonly more: () => void;
  readonly again: () => void;
}

export function useList(type: RecordType, { filters, owner, day, cancelled, sort }: View): List {
  const { user } = useSession().ledger;
  const { blocks, height } = useBlockFeed();
  const selection = { filters, owner, day, cancelled };
  const address = JSON.stringify(pathOf(selection));
  const [round, setRound] = useState(0);
  const again = () => setRound((round) => round + 1);
  const size = useMemo(() => ({ wanted: PORTION }), [address]);
  const fresh = useMemo(() => {
    const rows: RecordRow[] = [];
    const scan = new Scan({ user, type, selection, first: size.wanted }, (more) => {
      for (const row of more) rows.push(row);
    });
    return { scan, rows, size, head: height, changed: 0 };
  }, [type, size, round]);
  const fill = () => fresh.scan.read(() => fresh.rows.length >= (sort ? MAX_SORTED : size.wanted));
  useObservable(fresh.scan);
  useLayoutEffect(fill, [fresh, sort]);
  useLayoutEffect(() => () => fresh.scan.end(), [fresh]);

  // What stands in the table stays until there is something new, so that nothing flickers.
  const shown = useRef(fresh);
  const isBlank = fresh.rows.length === 0 && fresh.scan.state === "reading";
  if (!isBlank || fresh.scan.cost > 0) shown.current = fresh;
  const { scan, rows } = shown.current;

  // It is kept, because the feed forgets blocks.
  fresh.changed = blocks.find((block) => touches(block, type.name))?.height ?? fresh.changed;
  // A search of transactions tells only the block of the newest that it found.
  const covered = Math.max(type.keyed ? 0 : fresh.head, fresh.scan.height ?? fresh.head);
  // A reader's node gets contents after their block.
  const isLacking = type.keyed !== undefined && Boolean(fresh.scan.gaps?.missing);
  const isOld =
    fresh.scan.state !== "reading" && (isLacking || (fresh.changed > covered && timeOf(selection) === undefined));
  const follows = scan.state === "complete" && scan.cost <= FOLLOWED.cost && rows.length <= size.wanted;
  const last = useRef(-Infinity);
  useEffect(() => {
    if (!isOld || !follows) return;
    const timer = setTimeout(
      () => {
        last.current = performance.now();
        again();
      },
      last.current + FOLLOWED.everyMs - performance.now(),
    );
    return () => clearTimeout(timer);
  }, [isOld, follows, fresh]);

  const more = () => {
    if (rows.length >= size.wanted) size.wanted = Math.min(size.wanted * 2, MAX_SHOWN);
    fill();
  };
  const isPending = isBlank && (shown.current.size !== size || scan === fresh.scan);
  return { scan, rows, wanted: shown.current.size.wanted, isPending, isBehind: isOld && !follows, more, again };
}

function touches({ transactions }: Block, type: string): boolean {
  if (type === "") return transactions.some(({ operation }) => operation.record);
  // A share or a purge does not name the type.
  return transactions.some(({ operation }) => operation.custody ?? recordTypesIn(operation).includes(type));
}
