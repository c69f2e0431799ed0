import type { ComponentChildren } from "preact";

import "./tree.css";

/** What stands on a tree, and what stands below it. */
export interface Branch {
  readonly text: ComponentChildren;
  /** Stands below the text, in small print. */
  readonly more?: ComponentChildren;
  /** Whether it is met. Left out where nothing has to be met yet. */
  readonly isMet?: boolean;
  readonly parts?: readonly Branch[];
}

export function Tree({ root, label }: { readonly root: Branch; readonly label: string }) {
  return (
    <ul class="tree" aria-label={label}>
      <BranchView branch={root} />
    </ul>
  );
}

function BranchView({ branch: { text, more, isMet, parts = [] } }: { readonly branch: Branch }) {
  return (
    <li>
      {isMet === true && <span class="met">✓ </span>}
      {text}
      {isMet !== undefined && <span class="unseen">{isMet ? " (done)" : " (still missing)"}</span>}
      {more !== undefined && <div class="quiet small">{more}</div>}
      {parts.length > 0 && (
        <ul>
          {parts.map((part, at) => (
            <BranchView key={at} branch={part} />
          ))}
        </ul>
      )}
    </li>
  );
}
