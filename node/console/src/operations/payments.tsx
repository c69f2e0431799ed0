/**
 * What the signer's organisation pays and receives, and what is limited, frozen or forced. The client core works it out
 * from the edits that are signed.
 */

import {
  type AuthorityAct,
  type Draft,
  type Effects,
  type Payment,
  type api,
  editsIn,
  privateRecordsIn,
  visible,
} from "minidlt/browser";

import { add, amountOf, writeDecimal } from "../formats/decimal.js";
import { listsOf } from "../formats/lists.js";
import { useBlockFeed } from "../ledger/feed.js";
import { inParallel } from "../ledger/parallel.js";
import { useSession } from "../ledger/session.js";
import { authorityNotice } from "../registry/authority.js";
import { entriesAt } from "../registry/entries.js";
import { leavesOf } from "../registry/policy.js";
import { useResource } from "../ui/load.js";
import { Notice, ResourceView } from "../ui/notice.js";
import { usePage } from "../ui/pager.js";
import { Table } from "../ui/table.js";

/** Limit: how many are drawn at once. */
const PAGE = 20;
const VERBS: Readonly<Record<(Payment | AuthorityAct)["kind"], string>> = {
  pay: "pays",
  receive: "receives",
  reserve: "reserves",
  release: "releases",
  issue: "is issued",
  "raise-limit": "gets more credit",
  "lower-limit": "gets less credit",
  freeze: "is frozen",
  unfreeze: "has a freeze lifted",
  "forced-pay": "is forced to pay",
  "forced-refund": "gets a forced payment back",
  "forced-reserve": "is forced to reserve",
  "forced-release": "has a forced reservation released",
};

/** Signing waits for the books, so that nobody misses an authority. */
export function Payments({ of: { payments, authorityActs = [] } }: { readonly of: Effects }) {
  const { ledger, me } = useSession();
  const { changed } = useBlockFeed();
  const [loaded, again] = useResource(() => entriesAt(ledger, "books", changed), [changed]);
  const all = [...payments, ...authorityActs];
  if (all.length === 0) return null;
  const needsNotice = ({ name, authority }: api.Book) =>
    all.some(({ book }) => book === name) &&
    leavesOf(authority).some(({ organisation }) => organisation !== me.identity.organisation);
  return (
    <ResourceView of={loaded} again={again}>
      {(books) => (
        <>
          <PaymentTable title="What you pay and receive" payments={payments} books={books} />
          <PaymentTable title="Limits, freezes and forced moves" payments={authorityActs} books={books} />
          {books.filter(needsNotice).map((book) => (
            <Notice key={book.name}>{authorityNotice(book)}</Notice>
          ))}
        </>
      )}
    </ResourceView>
  );
}

interface PaymentTableProps {
  readonly title: string;
  readonly payments: readonly (Payment | AuthorityAct)[];
  readonly books: readonly api.Book[];
}

function PaymentTable({ title, payments, books }: PaymentTableProps) {
  const alike = listsOf(payments.map((one) => [JSON.stringify({ ...one, amount: "", text: "" }), one] as const));
  const [shown, pager] = usePage([...alike], PAGE);
  if (shown.length === 0) return null;
  const rows = shown.map(([key, all]) => {
    const { account, kind, asset, book, upon } = all[0]!;
    const sum = all.map(({ amount }) => amountOf(amount)!).reduce(add);
    const amount = asset ? writeDecimal(sum, books.find(({ name }) => name === book)?.decimals) : "–";
    const cells = [account, VERBS[kind], asset || "all", book, upon === null ? "now" : `once “${upon}”`, amount];
    return { key, cells: cells.map((text) => visible(text)) };
  });
  return (
    <section class="stack" aria-label={title}>
      <h3>{title}</h3>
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
    const all: Effects[] = [];
    await inParallel(drafts, async (draft) => void all.push(await ledger.effects(draft)));
    return {
      payments: all.flatMap(({ payments }) => payments),
      authorityActs: all.flatMap(({ authorityActs = [] }) => authorityActs),
    };
  }, [drafts.map(({ id }) => id).join()]);
  return drafts[0] ? <ResourceView of={loaded} again={again} children={(all) => <Payments of={all} />} /> : null;
}
