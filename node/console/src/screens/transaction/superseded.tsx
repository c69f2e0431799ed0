/** Which revisions of a transaction later ones have replaced. */

import { type Transaction, type api, privateRecordsIn } from "minidlt/browser";

import { privateEditOf } from "../../formats/keys.js";
import { plain } from "../../operations/edit-titles.js";
import { useEditedRecords } from "../../operations/edited-records.js";
import { usePage } from "../../ui/pager.js";
import { type RecordAddress, RecordLink } from "../../ui/record-link.js";

/** Limit: how many are shown at once. */
const PAGE = 5;

export function supersededIn({ revisions }: Transaction): readonly api.RevisionStatus[] {
  return revisions.filter(({ revision, current }) => current > revision);
}

interface SupersededProps {
  readonly transaction: Transaction;
  /** What it means here. */
  readonly children?: string;
}

export function Superseded({ transaction, children }: SupersededProps) {
  const superseded = supersededIn(transaction);
  const [shown, pager] = usePage(superseded, PAGE);
  const tags = new Set(privateRecordsIn(transaction.operation).map((one) => privateEditOf(one)?.tag));
  const recordsOf = useEditedRecords();
  // Only who has the content of a private record knows its key.
  const held = tags.size > 0 ? recordsOf(transaction.json, true) : [];
  const [count, all] = [superseded.length, transaction.revisions.length];
  if (count === 0) return null;
  return (
    <div class="notice warn stack" role="status">
      {children && <p>{children}</p>}
      {all > 1 && (
        <p>
          {count.toLocaleString()} of its {all.toLocaleString()} revisions {count === 1 ? "is" : "are"} superseded.
        </p>
      )}
      <ul class="bare">
        {shown.map((status) => (
          <Revision
            key={`${status.type}/${status.name}`}
            status={status}
            record={tags.has(status.name) ? held.find(({ tag }) => tag === status.name) : status}
          />
        ))}
      </ul>
      {pager}
    </div>
  );
}

function Revision({
  status,
  record,
}: {
  readonly status: api.RevisionStatus;
  readonly record?: RecordAddress | undefined;
}) {
  const { type, revision, current, cancelled } = status;
  return (
    <li>
      Revision {revision} of{" "}
      {record ? (
        <RecordLink to={record}>
          <bdi>{`${type} ${plain(record.name, Infinity)}`}</bdi>
        </RecordLink>
      ) : (
        `this private ${type}`
      )}{" "}
      is superseded by revision {current}
      {cancelled && ", which cancels it"}.
    </li>
  );
}
