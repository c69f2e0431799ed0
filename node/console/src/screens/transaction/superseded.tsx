/** Which revisions of a transaction later ones have replaced. */

import type { Transaction, api } from "minidlt/browser";
import { useState } from "preact/hooks";

import { href } from "../../browser/router.js";
import { keyOf } from "../../formats/keys.js";
import { get } from "../../ledger/requests.js";
import { plain } from "../../operations/edit-titles.js";
import { useKeys } from "../../registry/keys.js";
import { useResource } from "../../ui/load.js";
import { Pager } from "../../ui/pager.js";

/** Limit: how many are shown at once. Each takes a request. */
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
  const [first, setFirst] = useState(0);
  const superseded = supersededIn(transaction);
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
        {superseded.slice(first, first + PAGE).map((status) => (
          <Successor key={`${status.type}/${status.name}`} status={status} transaction={transaction} />
        ))}
      </ul>
      <Pager count={count} size={PAGE} first={first} show={setFirst} />
    </div>
  );
}

function Successor({
  status,
  transaction,
}: {
  readonly status: api.RevisionStatus;
  readonly transaction: Transaction;
}) {
  const { type, revision } = status;
  const secret = transaction.operation.private;
  const keys = useKeys(secret ? [type] : []);
  // Only who has the content of a private record knows its key.
  const name = secret ? keyOf(keys.get(type) ?? [], transaction.json.content) : status.name;
  const [found] = useResource(
    async (signal) => {
      if (name === undefined) return undefined;
      const holders = secret ? `?holders=${secret.holders.join()}` : "";
      const path = `/v1/records/${type}/${encodeURIComponent(name)}`;
      if (secret) {
        // Several holders may have a record with this key.
        const history = `${path}/history${holders}&after=${revision - 1}&limit=1`;
        const { revisions } = await get<api.RecordHistory>(history, signal);
        if (revisions[0]?.transaction !== transaction.id) return undefined;
      }
      return get<api.KeyedRecord>(`${path}${holders}`, signal);
    },
    [type, name],
  );
  const latest = found.state === "ready" ? found.value : undefined;
  const words = `revision ${latest?.revision ?? status.current}`;
  return (
    <li>
      Revision {revision} of{" "}
      {name === undefined ? `this private ${type}` : <bdi>{`${type} ${plain(name, Infinity)}`}</bdi>} is superseded by{" "}
      {latest ? <a href={href("transaction", latest.transaction)}>{words}</a> : words}
      {(latest ?? status).cancelled && ", which cancels it"}.
    </li>
  );
}
