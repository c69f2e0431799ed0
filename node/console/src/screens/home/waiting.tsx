/** The proposals that wait for this person's signature, and the records that wait for their step. */

import { visible } from "minidlt/browser";
import { useMemo } from "preact/hooks";

import { href } from "../../browser/router.js";
import { enumerate } from "../../formats/words.js";
import { useLookups } from "../../ledger/lookups.js";
import { useProposalResource } from "../../ledger/proposals.js";
import { useRecordNews } from "../../ledger/record-news.js";
import { useSession } from "../../ledger/session.js";
import type { RecordType } from "../../registry/record-types.js";
import { Further } from "../../ui/further.js";
import { Mark, ResourceView } from "../../ui/notice.js";
import { usePage } from "../../ui/pager.js";
import { RecordItem } from "../../ui/record-item.js";
import { recordHref } from "../../ui/record-link.js";
import { type Duty, dutiesOf } from "./duties.js";
import { ProposalItem, SHOWN } from "./proposals.js";

/** Limit: how many records are shown at once. */
const PAGE = 8;
const NEWS_EVERY_MS = 3000;

interface WaitingProps {
  readonly types: readonly RecordType[];
  /** Whether it is left out while nothing waits. */
  readonly isQuiet: boolean;
}

export function Waiting({ types, isQuiet }: WaitingProps) {
  const { ledger, me } = useSession();
  const [asked, again] = useProposalResource(
    (end) => ledger.proposalPage({ folder: "asks_you", limit: SHOWN }, end),
    [],
  );
  const lookups = useMemo(() => dutiesOf(me, types), [types, me.roles.join()]);
  const duties = useLookups(lookups, useRecordNews(NEWS_EVERY_MS));
  const records = byRecord(duties.hits);
  const [shown, pager] = usePage(records, PAGE);
  const proposals = asked.state === "ready" ? asked.value.counts.asks_you : 0;
  const count = proposals + records.length;
  if (isQuiet && count === 0) return null;
  return (
    <section class="card" aria-label="Waits for you">
      <div class="row">
        <h2>Waits for you</h2>
        {count > 0 && (
          <Mark tone="warn">
            {count.toLocaleString()}
            {duties.open.size > 0 && " or more"}
          </Mark>
        )}
      </div>
      <ResourceView of={asked} again={again}>
        {(page) =>
          count === 0 ? (
            duties.open.size === 0 && <p class="quiet">Nothing waits for you.</p>
          ) : (
            <ul class="items">
              {page.proposals.map((proposal) => (
                <ProposalItem key={proposal.id} of={proposal} />
              ))}
              {proposals > SHOWN && (
                <li>
                  <a href={href("inbox")}>All {proposals.toLocaleString()} proposals in the inbox</a>
                </li>
              )}
              {shown.map(({ record, type, steps }) => (
                <RecordItem key={recordHref(record)} of={record} type={type}>
                  <Mark tone="warn">next: {visible(enumerate([...steps], "or"))}</Mark>
                </RecordItem>
              ))}
            </ul>
          )
        }
      </ResourceView>
      {pager}
      <Further of={duties} />
    </section>
  );
}

/** Each record once, with all its steps. What has waited longest comes first. */
function byRecord(duties: readonly Duty[]) {
  const records = new Map<string, Duty & { readonly steps: Set<string> }>();
  for (const duty of duties) {
    const id = recordHref(duty.record);
    records.set(id, { ...duty, steps: (records.get(id)?.steps ?? new Set<string>()).add(duty.to) });
  }
  return [...records.values()].sort((one, other) => one.record.height - other.record.height);
}
