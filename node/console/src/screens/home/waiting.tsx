/** The proposals that wait for this person's signature, and the records that wait for their step. */

import { visible } from "minidlt/browser";
import { useMemo } from "preact/hooks";

import { href } from "../../browser/router.js";
import { enumerate } from "../../formats/words.js";
import { useLookups } from "../../ledger/lookups.js";
import { useProposalResource } from "../../ledger/proposals.js";
import { useRecordUpdates } from "../../ledger/record-updates.js";
import { useSession } from "../../ledger/session.js";
import type { RecordType } from "../../registry/record-types.js";
import { LookupProgress } from "../../ui/lookup-progress.js";
import { Mark, ResourceView } from "../../ui/notice.js";
import { usePage } from "../../ui/pager.js";
import { RecordItem } from "../../ui/record-item.js";
import { recordHref } from "../../ui/record-link.js";
import { type Task, tasksOf } from "./tasks.js";
import { ProposalItem, SHOWN } from "./proposals.js";

/** Limit: how many records are shown at once. */
const PAGE = 8;
const REFRESH_MS = 3000;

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
  const lookups = useMemo(() => tasksOf(me, types), [types, me.roles.join()]);
  const tasks = useLookups(lookups, useRecordUpdates(REFRESH_MS));
  const records = byRecord(tasks.hits);
  const [shown, pager] = usePage(records, PAGE);
  const proposals = asked.state === "ready" ? asked.value.counts.asks_you : 0;
  const count = proposals + records.length;
  if (isQuiet && count === 0) return null;
  return (
    <section class="card" aria-label="Waiting for you">
      <div class="row">
        <h2>Waiting for you</h2>
        {count > 0 && (
          <Mark tone="warn">
            {count.toLocaleString()}
            {tasks.open.size > 0 && " or more"}
          </Mark>
        )}
      </div>
      <ResourceView of={asked} again={again}>
        {(page) =>
          count === 0 ? (
            tasks.open.size === 0 && <p class="quiet">Nothing is waiting for you.</p>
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
      <LookupProgress of={tasks} />
    </section>
  );
}

/** Each record once, with all its steps. What has waited longest comes first. */
function byRecord(tasks: readonly Task[]) {
  const records = new Map<string, Task & { readonly steps: Set<string> }>();
  for (const task of tasks) {
    const id = recordHref(task.record);
    records.set(id, { ...task, steps: (records.get(id)?.steps ?? new Set<string>()).add(task.to) });
  }
  return [...records.values()].sort((one, other) => one.record.height - other.record.height);
}
