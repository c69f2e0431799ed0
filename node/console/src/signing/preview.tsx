import type { Draft } from "minidlt/browser";

import { nameOf } from "../formats/words.js";
import { DraftView } from "../operations/draft-view.js";
import { Fact } from "../ui/fact.js";
import { More } from "../ui/more.js";
import { Time } from "../ui/time.js";
import { Json } from "../ui/values.js";

/** Shows what a transaction does, as the inbox does, and all that is signed. */
export function Preview({ draft }: { readonly draft: Draft }) {
  const { operation, author, expires, id } = draft;
  return (
    <>
      <DraftView draft={draft} />
      <More
        title="Signed content"
        open={(operation.record ?? operation.revise ?? operation.private ?? operation.batch) === undefined}
      >
        {() => (
          // It is scrolled, also by keyboard.
          <div class="stack whole" tabIndex={0} role="group" aria-label="Signed content">
            <dl>
              <Fact name="Author">{nameOf(author)}</Fact>
              <dt>Transaction</dt>
              <dd class="mono">{id}</dd>
              <Fact name="Expires">
                <Time ms={expires.getTime()} />
              </Fact>
            </dl>
            <Json value={operation} />
          </div>
        )}
      </More>
    </>
  );
}
