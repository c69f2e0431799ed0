/** What the person's organisation has, owes and is owed. */

import { type api, visible } from "minidlt/browser";

import { href } from "../../browser/router.js";
import { CURRENCIES, amountInBook } from "../../formats/amounts.js";
import { withQuery } from "../../ledger/queries.js";
import { useRecordUpdates } from "../../ledger/record-updates.js";
import { getIfThere } from "../../ledger/requests.js";
import { useSession } from "../../ledger/session.js";
import { useEntries } from "../../registry/entries.js";
import type { RecordType } from "../../registry/record-types.js";
import { useLiveResource } from "../../ui/load.js";
import { Mark, ResourceView } from "../../ui/notice.js";

/** Limit: how many books are read, and how many balances of each. Balances has the others. */
const BOOKS = 6;
const BALANCES = 4;
const REFRESH_MS = 5000;

export function Positions({ types }: { readonly types: readonly RecordType[] }) {
  const own = useSession().me.identity.organisation;
  const books = useEntries("books");
  if (books.length === 0) return null;
  return (
    // The row is scrolled, also by keyboard.
    <section class="positions" aria-label={`What ${own} has and owes`} tabIndex={0}>
      {books.slice(0, BOOKS).map((book) => (
        <BookPositions key={book.name} book={book} own={own} isCredit={isCredit(book, types)} />
      ))}
      {books.length > BOOKS && (
        <a class="card" href={href("balances")}>
          More books
        </a>
      )}
    </section>
  );
}

/** Where nothing is issued, the balances add up to zero, so a positive one is what the others owe. */
function isCredit({ name, authority, issue, assets }: api.Book, types: readonly RecordType[]): boolean {
  if (!authority || issue || assets) return false;
  const versions = types.flatMap((type) => [type, ...(type.versions?.earlier ?? [])]);
  const moves = versions.flatMap(({ keyed }) => keyed?.moves ?? []);
  return !moves.some(({ book, from, control }) => book === name && !from && !control);
}

interface BookProps {
  readonly book: api.Book;
  readonly own: string;
  readonly isCredit: boolean;
}

function BookPositions({ book, own, isCredit }: BookProps) {
  const { name = "" } = book;
  const path = withQuery(`/v1/books/${name}/balances`, { account: own, limit: BALANCES });
  const [loaded, again] = useLiveResource(
    (signal) => getIfThere<api.Balances>(path, signal, [403, 404]),
    [path],
    useRecordUpdates(REFRESH_MS),
  );
  return (
    <ResourceView of={loaded} again={again}>
      {(page) => (
        <>
          {page?.balances.map((balance) => (
            <Position key={href(balance.account, balance.asset)} of={balance} book={book} isCredit={isCredit} />
          ))}
          {page?.next && (
            <a class="card" href={href("balances", name)}>
              More in {name}
            </a>
          )}
        </>
      )}
    </ResourceView>
  );
}

function Position({ of, book, isCredit }: Omit<BookProps, "own"> & { readonly of: api.AccountBalance }) {
  const { account, asset, balance, reserved, available, limit, frozen } = of;
  const { name = "" } = book;
  const write = (amount: string) => visible(amountInBook(amount, book, asset));
  const verb = balance.startsWith("-") ? "owes" : isCredit && balance !== "0" ? "is owed" : "has";
  return (
    <a class="card" href={asset ? href("balances", name, account, asset) : href("balances", name)}>
      <span>
        <bdi>{visible(account)}</bdi> {verb} {frozen && <Mark tone="warn">frozen</Mark>}
      </span>
      <span>
        <bdi class="number">{write(balance.replace(/^-/, ""))}</bdi>
        {(book.unit !== undefined || !CURRENCIES.has(asset)) && <bdi> {visible(asset)}</bdi>}
      </span>
      <span class="quiet small">
        in {name}
        {reserved !== "0" && ` · ${write(reserved)} reserved`}
        {(reserved !== "0" || limit) && ` · ${write(available)} available`}
      </span>
    </a>
  );
}
