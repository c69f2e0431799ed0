import { useLayoutEffect, useRef, useState } from "preact/hooks";

/**
 * Finds the columns that must move to a second line for a table to fit its frame. They go from the right: texts,
 * then numbers, then the `main` ones. Returns the reference for the frame, and those columns.
 */
export function useFolding(ids: readonly string[], main: readonly string[]) {
  const frame = useRef<HTMLDivElement>(null);
  const [folded, fold] = useState<readonly string[]>([]);
  // With fewer columns, a folded one may fit again.
  useLayoutEffect(() => fold((before) => (before.length > 0 ? [] : before)), [ids.join()]);
  useLayoutEffect(() => {
    let width = innerWidth;
    const unfold = (): void => {
      // A phone's window changes its height during scrolling, when the rows must stay in place.
      if (innerWidth !== width) fold([]);
      width = innerWidth;
    };
    addEventListener("resize", unfold);
    return () => removeEventListener("resize", unfold);
  }, []);
  useLayoutEffect(() => {
    const { scrollWidth, clientWidth } = frame.current!;
    let excess = scrollWidth - clientWidth;
    const [, ...headings] = frame.current!.querySelector("tr")!.cells;
    const kept = ids.filter((id) => !folded.includes(id));
    const priorityOf = ({ cellIndex, classList }: HTMLTableCellElement): number =>
      main.includes(kept[cellIndex]!) ? 2 : Number(classList.contains("amount"));
    const more = [...folded];
    for (const heading of headings.reverse().sort((one, other) => priorityOf(one) - priorityOf(other))) {
      if (excess > 0) more.push(kept[heading.cellIndex]!);
      excess -= heading.offsetWidth;
    }
    if (more.length > folded.length) fold(more);
  });
  return [frame, folded] as const;
}
