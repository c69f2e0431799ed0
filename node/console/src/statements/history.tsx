/** The proof that these are all revisions of a record that a transaction has made or changed. */

import { type Ledger, type StatementOptions, type Transaction, refusals, visible } from "minidlt/browser";

import { keyOf } from "../formats/keys.js";
import { useSession } from "../ledger/session.js";
import { useKeys } from "../registry/keys.js";
import { StatementButton, StatementForm } from "./dialog.js";

type Options = Omit<StatementOptions, "out">;

export function HistoryStatement({ transaction }: { readonly transaction: Transaction }) {
  const { ledger, me } = useSession();
  const { id, revisions, operation, json } = transaction;
  const { holders, type = "" } = operation.private ?? {};
  const fields = useKeys(holders && revisions.length > 0 ? [type] : []).get(type) ?? [];
  // Only who has the content of a private record knows its key.
  const key = holders?.includes(me.identity.organisation) ? keyOf(fields, json.content) : undefined;
  if (revisions.length === 0 || (holders && key === undefined)) return null;
  const records = revisions.map(({ type, name }) => ({ type, name: key ?? name }));
  const fetch = (options: Options, given: FormData) => {
    const { type, name } = records[Number(given.get("record"))]!;
    return holders
      ? ofPrivate(ledger, { id, type, key: name, holders }, options)
      : ledger.records(type).statement(name, options);
  };
  const names = [...Object.keys(json.content ?? {}), ...(json.attachments ?? []).map(({ name }) => name)];
  return (
    <section class="card" aria-labelledby="all-revisions">
      <h2 id="all-revisions">All revisions</h2>
      <p class="quiet">A statement has the whole history of a record, and proves that no revision is left out.</p>
      <div>
        <StatementButton title="Statement of a record">
          <StatementForm
            name="history"
            fields={holders && names.filter((name) => !fields.includes(name))}
            fetch={fetch}
          >
            <label>
              Record
              <select name="record">
                {records.map(({ type, name }, at) => (
                  <option key={at} value={at}>
                    {type} {visible(name)}
                  </option>
                ))}
              </select>
            </label>
            {holders && <p class="quiet small">The statement shows its key.</p>}
          </StatementForm>
        </StatementButton>
      </div>
    </section>
  );
}

/** Each holder may have a record with this key, and the transaction does not tell whose it is. */
async function ofPrivate(
  ledger: Ledger,
  { id, type, key, holders }: { id: string; type: string; key: string; holders: readonly string[] },
  options: Options,
) {
  for (const name of [key, ...holders.map((holder) => `${key}@${holder}`)]) {
    try {
      const statement = await ledger.records(type, { privateTo: holders }).statement(name, options);
      for await (const { transaction } of statement.entries()) if (transaction === id) return statement;
    } catch (error) {
      if (!(error instanceof refusals.NotFound || error instanceof refusals.AmbiguousKey)) throw error;
    }
  }
  throw new Error("The node has no statement with this revision yet: try again.");
}
