import type { api } from "minidlt/browser";

import { href } from "../browser/router.js";
import { counted } from "../formats/words.js";
import { Notice } from "./notice.js";

/** Limit: most missing records that get a link. */
const LINKED = 5;

/** Says which private records an answer lacks. `subject` begins a sentence. */
export function GapNotice({ of, subject }: { readonly of: api.Gaps | undefined; readonly subject: string }) {
  if (!of) return null;
  if (of.hidden) {
    return <Notice tone="warn">{subject} may be incomplete: this node does not show you private records.</Notice>;
  }
  if (of.missing === 0) {
    return <p class="quiet small">Written off and left out: {counted(of.written_off, "private record")}.</p>;
  }
  const named = of.records.filter((gap) => !gap.written_off).slice(0, LINKED);
  return (
    <Notice tone="warn">
      {subject} may be incomplete: this node lacks {counted(of.missing, "private record")}. If this persists, contact
      its operator.
      {named.map(({ private_id }) => (
        <span key={private_id}>
          {" "}
          <a href={href("transaction", private_id)}>…{private_id.slice(-8)}</a>
        </span>
      ))}
    </Notice>
  );
}
