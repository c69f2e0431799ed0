import type { Transaction } from "minidlt/browser";

import { nameOf } from "../../formats/words.js";
import { CopyableText } from "../../ui/copy.js";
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
        <dt>Author</dt>
        <dd>
          <Member of={author} />
        </dd>
        <dt>Signed</dt>
        <dd>
          <Time ms={json.created} />
        </dd>
        {height === undefined ? (
          <>
            <dt>Expires</dt>
            <dd>
              <Time ms={json.expires} />
            </dd>
          </>
        ) : (
          <>
            <dt>Block</dt>
            <dd>
              <BlockLink height={height} /> <BlockTime height={height} />
            </dd>
          </>
        )}
        <dt>Endorsed by</dt>
        <dd>{others.length > 0 ? others.join(", ") : "none required"}</dd>
        <dt>Id</dt>
        <dd>
          <CopyableText text={id} name="the id" />
        </dd>
      </dl>
    </section>
  );
}
