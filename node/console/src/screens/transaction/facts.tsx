import type { Transaction } from "minidlt/browser";

import { nameOf } from "../../formats/words.js";
import { CopyableText } from "../../ui/copy.js";
import { Fact } from "../../ui/fact.js";
import { Time } from "../../ui/time.js";
import { BlockLink, Member } from "../../ui/values.js";
import { BlockTime } from "./block-time.js";

/** Who signed it, when, and where it stands. */
export function Facts({ transaction: { id, author, height, json } }: { readonly transaction: Transaction }) {
  const { endorsements = [] } = json;
  const others = endorsements.map(({ endorser }) => nameOf(endorser));
  return (
    <section class="card" aria-label="Summary">
      <dl>
        <Fact name="Author">
          <Member of={author} />
        </Fact>
        <Fact name="Signed">
          <Time ms={json.created} />
        </Fact>
        {height === undefined ? (
          <Fact name="Expires">
            <Time ms={json.expires} />
          </Fact>
        ) : (
          <Fact name="Block">
            <BlockLink height={height} /> <BlockTime height={height} />
          </Fact>
        )}
        <Fact name="Endorsed by">{others.length > 0 ? others.join(", ") : "none required"}</Fact>
        <Fact name="Id">
          <CopyableText text={id} name="the id" />
        </Fact>
      </dl>
    </section>
  );
}
