import { type Transaction, type api, editsIn, privateRecordsIn } from "minidlt/browser";
import { useState } from "preact/hooks";

import { counted, enumerate } from "../../formats/words.js";
import { ChangeView } from "../../operations/comparison.js";
import { Edits } from "../../operations/edits.js";
import { usePage } from "../../ui/pager.js";
import { Table } from "../../ui/table.js";
import { TransactionLink } from "../../ui/values.js";
import { Fields, Value } from "./fields.js";
import { type OpeningMap, Openings, hasHashes, placeOf } from "./openings.js";

/** So many records are shown at once. */
const PORTION = 20;

/** What the transaction holds: its public records, or the members of another operation. */
export function Contents({ transaction }: { readonly transaction: Transaction }) {
  const { operation, records, result } = transaction;
  if (operation.record) return <Records type={operation.record.type} records={records} />;
  if (operation.decide) return <Decision {...operation.decide} />;
  const edits = editsIn(operation);
  if (edits.length > 0) {
    return (
      <section class="card" aria-labelledby="contents">
        <h2 id="contents">{result?.status === "failed" ? "What it would have done" : "What it does"}</h2>
        <Edits of={edits} />
      </section>
    );
  }
  if (privateRecordsIn(operation).length > 0) return null;
  const [[kind = "", what] = []] = Object.entries(operation);
  // A change has one member, which names it.
  const [[, details] = [undefined, what]] = kind === "invoke" || kind === "withdraw" ? [] : Object.entries(what ?? {});
  const record = (operation.custody?.share ?? operation.custody?.purge)?.record;
  return (
    <section class="card" aria-labelledby="contents">
      <h2 id="contents">Details</h2>
      {operation.change ? <ChangeView change={operation.change} /> : <Value of={details} />}
      {record !== undefined && (
        <p>
          The private record: <TransactionLink id={record} />
        </p>
      )}
      {result && (result.result !== undefined || result.events) && (
        <>
          <h2>Result</h2>
          <Value of={{ returned: result.result, events: result.events, "fuel used": result.fuel }} />
        </>
      )}
    </section>
  );
}

function Decision({ transactions, refused, extracts }: api.Decision) {
  const [shown, pager] = usePage(transactions, PORTION);
  const books = [...new Set(extracts.map(({ book }) => book))];
  const rows = shown.map((id) => ({
    key: id,
    cells: [<TransactionLink id={id} />, refused.includes(id) ? "refused" : "accepted"],
  }));
  return (
    <section class="card" aria-labelledby="contents">
      <h2 id="contents">{rows.length > 0 ? "Decision" : "Restatement"}</h2>
      {books[0] && <p>It concerns {enumerate(books)}. Only the keeper, the parties and readers see what was moved.</p>}
      {rows.length > 0 && <Table columns={["Transaction", "Verdict"]} rows={rows} />}
      {pager}
    </section>
  );
}

function Records({ type, records }: { readonly type: string | undefined; readonly records: readonly unknown[] }) {
  const [shown, setShown] = useState(PORTION);
  const [opened, setOpened] = useState<OpeningMap>(new Map());
  return (
    <section class="card" aria-labelledby="contents">
      <h2 id="contents">{records.length === 1 ? "Record" : counted(records.length, "record")}</h2>
      <ol class="bare transaction-records">
        {records.slice(0, shown).map((record, at) => (
          <li key={at}>
            <Record type={type} record={record} at={at} opened={opened} />
          </li>
        ))}
      </ol>
      {shown < records.length && (
        <div>
          <button onClick={() => setShown(shown + PORTION)}>Show more</button>
        </div>
      )}
      {records.some(hasHashes) && <Openings records={records} opened={opened} setOpened={setOpened} />}
    </section>
  );
}

function Record({
  type,
  record,
  at,
  opened,
}: {
  readonly type: string | undefined;
  readonly record: unknown;
  readonly at: number;
  readonly opened: OpeningMap;
}) {
  if (typeof record !== "object" || record === null || Array.isArray(record)) return <Value of={record} />;
  const valueOf = (field: string) => {
    const opening = opened.get(placeOf(at, field));
    if (!opening) return null;
    return (
      <div class="notice good">
        ✓ This is the hash of: <Value of={opening.value} />
      </div>
    );
  };
  return <Fields of={record} type={type} mark={valueOf} />;
}
