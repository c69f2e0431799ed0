import type { KeyedRecord } from "minidlt/browser";

import { href } from "../../browser/router.js";
import { withContents } from "../../formats/operation.js";
import { proposalPage, useProposalResource } from "../../ledger/proposals.js";
import { useEditedRecords } from "../../operations/edited-records.js";
import { Notice } from "../../ui/notice.js";
import { Member } from "../../ui/values.js";

/** Limit: so many of the proposals that wait for this person are looked at, and so many of their own. */
const LOOKED_AT = 100;

/** The proposals about a record that concern this person, so that nobody proposes the same twice. */
export function Proposals({ record }: { readonly record: KeyedRecord }) {
  const recordsOf = useEditedRecords();
  const [pages] = useProposalResource((signal) => {
    const folders = ["asks_you", "yours"] as const;
    return Promise.all(folders.map((folder) => proposalPage({ folder, limit: LOOKED_AT }, signal)));
  }, []);
  const about = (pages.state === "ready" ? pages.value.flatMap((page) => page.proposals) : []).filter(
    ({ author, operation, content, contents }) =>
      recordsOf(
        withContents({ author, operation: operation ?? {} }, content?.record ?? contents?.map((one) => one.record)),
        false,
      ).some(
        ({ type, name, key, holders }) =>
          type === record.type &&
          holders?.join() === record.holders?.join() &&
          (holders ? key === record.key : name === record.name),
      ),
  );
  return (
    <>
      {about.map(({ id, author, asks_you, waits_for }) => (
        <Notice key={id} tone="warn">
          A change proposed by <Member of={author} /> is waiting for{" "}
          {asks_you ? "your signature" : waits_for || "its commit"}. <a href={href("inbox", id)}>Open the proposal</a>
        </Notice>
      ))}
    </>
  );
}
