/** The records of a type whose parties have reported different terms. */

import { visible } from "minidlt/browser";

import { href } from "../../browser/router.js";
import { useProposalResource } from "../../ledger/proposals.js";
import { useSession } from "../../ledger/session.js";
import type { RecordType } from "../../registry/record-types.js";
import { ResourceView } from "../../ui/notice.js";
import { usePage } from "../../ui/pager.js";
import { Table } from "../../ui/table.js";
import { Member } from "../../ui/values.js";
import { ChangeList } from "../submit/changes.js";

/** Limit: how many are drawn at once. */
const PAGE = 5;

export function Breaks({ type }: { readonly type: RecordType }) {
  const { ledger } = useSession();
  const [loaded, again] = useProposalResource(() => ledger.records(type.name).breaks(), []);
  const [shown, pager] = usePage(loaded.state === "ready" ? loaded.value : [], PAGE);
  const rows = shown.map(({ proposal, name, author, changes }) => ({
    key: `${proposal} ${name}`,
    cells: [
      <a href={href("inbox", proposal)}>{visible(name)}</a>,
      <Member of={author} />,
      <ChangeList of={changes} fields={type.fields} />,
    ],
  }));
  if (rows.length === 0) return loaded.state === "failed" ? <ResourceView of={loaded} again={again} /> : null;
  return (
    <section class="card" aria-label="Breaks">
      <Table columns={["Break", "Reported by", "Differences"]} rows={rows} />
      {pager}
    </section>
  );
}
