import { useLayoutEffect, useRef, useState } from "preact/hooks";

/** Narrower tables scroll instead: hardly a column would be left. */
const MIN_WIDTH = 640;

/**
 * Finds the columns that must move to a second line for a table to fit its frame. They go from the right,
 * those whose heading has a class last. Returns the reference for the frame, and those columns.
 */
export function useFolding(ids: readonly string[]) {
  const frame = useRef<HTMLDivElement>(null);
  const [folded, fold] = useState<readonly string[]>([]);
  useLayoutEffect(() => {
    const unfold = () => fold([]);
    addEventListener("resize", unfold);
    return () => removeEventListener("resize", unfold);
  }, []);
  useLayoutEffect(() => {
    const { scrollWidth, clientWidth } = frame.current!;
    let excess = clientWidth < MIN_WIDTH ? 0 : scrollWidth - clientWidth;
    const [, ...headings] = frame.current!.querySelector("tr")!.cells;
    const [kept, more] = [ids.filter((id) => !folded.includes(id)), [...folded]];
    for (const heading of headings.reverse().sort((one, other) => one.classList.length - other.classList.length)) {
      if (excess > 0) more.push(kept[heading.cellIndex]!);
      excess -= heading.offsetWidth;
    }
    if (more.length > folded.length) fold(more);
  });
  return [frame, folded] as const;
}
