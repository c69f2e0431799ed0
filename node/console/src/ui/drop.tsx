import type { ComponentChildren } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";

import { hasFiles } from "../browser/file-drop.js";
import "./drop.css";

interface DropProps {
  readonly take: (files: readonly File[]) => void;
  /** Whether it also takes what is dropped beside it, anywhere on the page. */
  readonly isWide?: boolean;
  /** The name of the input, where its text is too long for that. */
  readonly label?: string;
  readonly accept?: string;
  readonly multiple?: boolean;
  readonly children: ComponentChildren;
}

/** A place for files, which are dropped there or chosen. */
export function Drop({ take, isWide = false, label, accept, multiple = false, children }: DropProps) {
  const [isOver, setOver] = useState(false);
  const over = (event: DragEvent) => {
    if (!hasFiles(event)) return;
    event.preventDefault();
    if (event.dataTransfer) event.dataTransfer.dropEffect = "copy";
    setOver(true);
  };
  const drop = (event: DragEvent) => {
    setOver(false);
    if (!hasFiles(event)) return;
    event.preventDefault();
    take([...(event.dataTransfer?.files ?? [])]);
  };
  useLayoutEffect(() => {
    if (!isWide) return undefined;
    const end = new AbortController();
    const { signal } = end;
    // Whoever is being asked something answers first.
    const unlessAsked = (handle: (event: DragEvent) => void) => (event: DragEvent) => {
      if (document.querySelector("dialog[open]") === null) handle(event);
    };
    document.addEventListener("dragover", unlessAsked(over), { signal });
    document.addEventListener("drop", unlessAsked(drop), { signal });
    // Without another element, the files have left the window.
    document.addEventListener("dragleave", ({ relatedTarget }) => relatedTarget ?? setOver(false), { signal });
    return () => end.abort();
  });
  return (
    <div
      class={`drop ${isOver ? "over" : ""}`}
      {...(!isWide && { onDragOver: over, onDragLeave: () => setOver(false), onDrop: drop })}
    >
      <label>
        {children}
        <input
          type="file"
          class="unseen"
          aria-label={label}
          accept={accept}
          multiple={multiple}
          onChange={({ currentTarget: input }) => {
            take([...(input.files ?? [])]);
            // So that the same file can be chosen again after it was changed.
            input.value = "";
          }}
        />
      </label>
      {isWide && isOver && <div class="drop-here">Drop the file anywhere on this page</div>}
    </div>
  );
}
