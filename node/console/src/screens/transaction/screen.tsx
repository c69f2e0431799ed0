/** The screen of one transaction: what it did, what came of it, and its proof. */

import { type Transaction as Found, documentsIn, refusals } from "minidlt/browser";
import { useEffect, useRef } from "preact/hooks";

import { type ScreenProps, href } from "../../browser/router.js";
import { privateRowsOf } from "../../formats/operation.js";
import { useBlockFeed } from "../../ledger/feed.js";
import { useSession } from "../../ledger/session.js";
import { EditedRecords } from "../../operations/edited-records.js";
import { titleOf } from "../../operations/titles.js";
import { useKeys } from "../../registry/keys.js";
import { Attachments } from "../../ui/attachments.js";
import { useResource } from "../../ui/load.js";
import { More } from "../../ui/more.js";
import { ResourceView, Mark, Notice } from "../../ui/notice.js";
import { Json } from "../../ui/values.js";
import { Contents } from "./contents.js";
import { Facts } from "./facts.js";
import { BatchRows, PrivateRecord } from "./private-record.js";
import { Receipt } from "./receipt.js";
import "./screen.css";
import { Superseded, supersededIn } from "./superseded.js";

export function Transaction({ path: [id = ""] }: ScreenProps) {
  if (/^[0-9a-f]{64}$/.test(id)) return <Lookup key={id} id={id} />;
  return (
    <>
      <h1>Transaction</h1>
      <Notice tone="warn">
        “{id}” is not a transaction id. An id has 64 hexadecimal digits. You can also{" "}
        <a href={href("ledger")}>search the ledger</a>.
      </Notice>
    </>
  );
}

function Lookup({ id }: { readonly id: string }) {
  const { ledger } = useSession();
  const head = useBlockFeed().height;
  const [transaction, again] = useResource(() => ledger.transaction(id), [ledger, id]);
  const isAwaited =
    transaction.state === "ready"
      ? transaction.value.height === undefined
      : transaction.state === "failed" && transaction.error instanceof refusals.NotFound;
  const asked = useRef({ answer: transaction, head });
  useEffect(() => {
    // The next block may hold it, or one that came while the node answered. Asking again gives up an answer on its way, so
    // that is waited for: with slow answers and fast blocks, none would ever be shown.
    if (!isAwaited || asked.current.answer === transaction || asked.current.head === head) return;
    asked.current = { answer: transaction, head };
    again();
  }, [head, transaction]);
  if (transaction.state !== "ready") {
    return (
      <>
        <h1>Transaction</h1>
        <ResourceView of={transaction} again={again} />
        {isAwaited && <p class="quiet">The transaction will appear here if it is committed.</p>}
      </>
    );
  }
  return <Details asked={id} transaction={transaction.value} again={again} />;
}

interface DetailsProps {
  /** The transaction's id, or that of a private record in it. */
  readonly asked: string;
  readonly transaction: Found;
  readonly again: () => void;
}

function Details({ asked, transaction, again }: DetailsProps) {
  const { ledger } = useSession();
  const { id, operation, height, result, json } = transaction;
  const isFailed = result?.status === "failed";
  const documents = isFailed ? [] : documentsIn(operation);
  const rows = privateRowsOf(json);
  const row = rows.find(({ private_id = id }) => private_id === asked);
  const keys = useKeys();
  const isSuperseded = supersededIn(transaction).length > 0;
  return (
    <>
      <div class="head">
        <h1>{titleOf(operation, { keys })}</h1>
        {height === undefined ? (
          <Mark tone="warn">waiting for {rows.some(({ terms }) => terms.consent) ? "its keeper" : "a block"}</Mark>
        ) : (
          <Mark tone={isFailed ? "bad" : isSuperseded ? "warn" : "good"}>
            {isFailed ? "failed" : isSuperseded ? "committed, changed since" : "committed"}
          </Mark>
        )}
      </div>
      {isFailed && (
        <Notice tone="bad">
          The transaction failed in block {height} and changed nothing. Reason: <bdi>{result.reason}</bdi>
        </Notice>
      )}
      <Superseded transaction={transaction} />
      <EditedRecords of={json} isCommitted={height !== undefined && !isFailed} />
      <Facts transaction={transaction} />
      {row && <PrivateRecord transaction={transaction} row={row} again={again} />}
      <Contents transaction={transaction} />
      {operation.batch && <BatchRows of={rows} />}
      {documents.length > 0 && (
        <section class="card" aria-labelledby="documents">
          <h2 id="documents">Documents</h2>
          <Attachments of={documents} fetch={(name) => ledger.document(id, name)} />
        </section>
      )}
      {height === undefined ? (
        <Notice>The receipt will appear here once the transaction is committed.</Notice>
      ) : (
        <Receipt transaction={transaction} />
      )}
      <section class="card" aria-label="JSON">
        <More title="Full transaction as JSON">
          {() => <Json value={result === undefined ? json : { ...json, result }} />}
        </More>
      </section>
    </>
  );
}
