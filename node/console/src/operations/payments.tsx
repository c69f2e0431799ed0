/** What the signer's organisation pays and receives. The client core works it out from the edits that are signed. */

import { type Draft, type Payment, editsIn, privateRecordsIn, visible } from "minidlt/browser";

import { add, amountOf, writeDecimal } from "../formats/decimal.js";
import { listsOf } from "../formats/lists.js";
import { inParallel } from "../ledger/parallel.js";
import { useSession } from "../ledger/session.js";
import { useEntries } from "../registry/entries.js";
import { useResource } from "../ui/load.js";
import { ResourceView } from "../ui/notice.js";
import { usePage } from "../ui/pager.js";
import { Table } from "../ui/table.js";

/** Limit: how many are drawn at once. */
const PAGE = 20;
const VERBS = { pay: "pays", receive: "receives", reserve: "reserves", release: "releases", issue: "is issued" };

export function Payments({ of: payments }: { readonly of: readonly Payment[] }) {
  const books = useEntries("books");
  const alike = listsOf(payments.map((one) => [JSON.stringify({ ...one, amount: "", text: "" }), one] as const));
  const [shown, pager] = usePage([...alike], PAGE);
  if (shown.length === 0) return null;
  const rows = shown.map(([key, all]) => {
    const { account, kind, asset, book, upon } = all[0]!;
    const sum = all.map(({ amount }) => amountOf(amount)!).reduce(add);
    const amount = writeDecimal(sum, books.find(({ name }) => name === book)?.decimals);
    const cells = [account, VERBS[kind], asset, book, upon === null ? "now" : `once “${upon}”`, amount];
    return { key, cells: cells.map((text) => visible(text)) };
  });
  return (
    <section class="stack" aria-label="What you pay and receive">
      <h3>What you pay and receive</h3>
      <Table columns={["Account", "Effect", "Asset", "Book", "When"]} amounts={["Amount"]} rows={rows} />
      {pager}
    </section>
  );
}

/** Signing waits until they are shown. */
export function DraftPayments({ of }: { readonly of: readonly Draft[] }) {
  const { ledger } = useSession();
  const drafts = of.filter(({ operation, record }) =>
    [...editsIn(operation), ...(record ? privateRecordsIn(operation) : [])].some(({ consent }) => consent),
  );
  const [loaded, again] = useResource(async () => {
    const all: (readonly Payment[])[] = [];
    await inParallel(drafts, async (draft) => void all.push(await ledger.payments(draft)));
    return all.flat();
  }, [drafts.map(({ id }) => id).join()]);
  return drafts[0] ? <ResourceView of={loaded} again={again} children={(all) => <Payments of={all} />} /> : null;
}
