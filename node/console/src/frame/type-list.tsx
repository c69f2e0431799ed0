import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";

/** The menu's links to record types. Many browsers hide scroll bars, so a button shows that some do not fit. */
export function TypeList({ count, children }: { readonly count: number; readonly children: ComponentChildren }) {
  const frame = useRef<HTMLDivElement>(null);
  const [isClipped, setClipped] = useState(false);
  const [isExpanded, setExpanded] = useState(false);
  useLayoutEffect(() => {
    // The button must outlast collapsing, to keep the focus.
    if (isExpanded) return;
    const list = frame.current!;
    const observer = new ResizeObserver(() => setClipped(list.scrollHeight > list.clientHeight));
    observer.observe(list);
    return () => observer.disconnect();
  }, [count, isExpanded]);
  return (
    <>
      {isClipped && (
        <button class="plain" aria-expanded={isExpanded} onClick={() => setExpanded(!isExpanded)}>
          {isExpanded ? "Fewer types" : `All ${count.toLocaleString()} types`}
          <span aria-hidden="true">{isExpanded ? " ▴" : " ▾"}</span>
        </button>
      )}
      <div ref={frame} class={isExpanded ? "list expanded" : "list"}>
        {children}
      </div>
    </>
  );
}
