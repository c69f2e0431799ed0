import type { Draft } from "minidlt/browser";

import { nameOf } from "../formats/words.js";
import { Comparison } from "../operations/comparison.js";
import { More } from "../ui/more.js";
import { Time } from "../ui/time.js";
import { Json } from "../ui/values.js";

/** Shows what a transaction does, as the inbox does, and all that is signed. */
export function Preview({ draft: { operation, author, expires, id } }: { readonly draft: Draft }) {
  return (
    <>
      <Comparison operation={operation} />
      <More title="All that is signed" open={(operation.record ?? operation.revise) === undefined}>
        {() => (
          // It is scrolled, also by keyboard.
          <div class="stack whole" tabIndex={0} role="group" aria-label="All that is signed">
            <dl>
              <dt>Author</dt>
              <dd>{nameOf(author)}</dd>
              <dt>Transaction</dt>
              <dd class="mono">{id}</dd>
              <dt>Expires</dt>
              <dd>
                <Time ms={expires.getTime()} />
              </dd>
            </dl>
            <Json value={operation} />
          </div>
        )}
      </More>
    </>
  );
}
