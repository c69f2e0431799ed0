/** The history of one balance, credit limit or freeze. The empty account is the amount outstanding. */

import { type Control, type api, visible } from "minidlt/browser";
import type { ComponentChildren } from "preact";

import { href } from "../../browser/router.js";
import { amountInBook } from "../../formats/amounts.js";
import { getIfThere } from "../../ledger/requests.js";
import { useResource } from "../../ui/load.js";
import { RecordLink } from "../../ui/record-link.js";
import { Movements } from "./movements.js";
import { Pages } from "./pages.js";
import { type Bounds, Counting } from "./period.js";
import { BalanceProofButton } from "./proof.js";

interface StatementProps {
  readonly book: string;
  readonly entry: api.Book;
  readonly account: string;
  readonly asset: string;
  readonly bounds: Bounds;
  readonly control: Control | undefined;
  readonly periodControl: ComponentChildren;
}

export function AccountStatement(props: StatementProps) {
  const { book, entry, account, bounds, control, periodControl } = props;
  const { since, until, valueDate } = bounds;
  const asset = control === "freeze" ? "" : props.asset;
  const query = { asset, account: account || undefined, since, until, value_date: valueDate, control };
  return (
    <section class="card figure-list" aria-label="Statement">
      <div class="head">
        <h2>
          <bdi>{visible(account || "Outstanding")}</bdi>
          {asset && [": ", <Asset name={asset} entry={entry} />]}
        </h2>
        <BalanceProofButton {...{ book, entry, account, asset, bounds, control }} />
      </div>
      {entry.authority && account && <Views {...props} />}
      {periodControl}
      <Pages<api.Movements>
        key={JSON.stringify([query, entry.closed_through])}
        path={`${book}/movements`}
        query={query}
      >
        {(pages) => {
          const movements = pages.flatMap((page) => page.movements);
          const statement = { ...pages[0], movements, next: pages.at(-1)!.next };
          return (
            <Movements {...{ statement, entry, asset, control }}>
              {!control && <Counting of={statement} entry={entry} until={until} />}
              {valueDate && account && <Reserved {...props} />}
            </Movements>
          );
        }}
      </Pages>
    </section>
  );
}

/** Who buys an asset does not get its private record, so the name is a link only if the record can be read. */
function Asset({ name, entry: { assets: type } }: { readonly name: string; readonly entry: api.Book }) {
  const path = `/v1/records/${type}/${encodeURIComponent(name)}?private=true`;
  const [record] = useResource(async (signal) => type && getIfThere<unknown>(path, signal, [403, 404]), [path]);
  const isReadable = record.state === "failed" || (record.state === "ready" && Boolean(record.value));
  return type && isReadable ? <RecordLink to={{ type, name }} /> : <bdi>{visible(name)}</bdi>;
}

/** A reservation has no value date, so figures by value date leave it out. */
function Reserved({ book, entry, account, asset }: StatementProps) {
  return (
    <Pages<api.Balances> path={`${book}/balances`} query={{ account, asset, zero: true }} isFirstOnly>
      {([{ balances }]) => {
        const { reserved = "0" } = balances.find((balance) => balance.account === account) ?? {};
        const amount = reserved === "0" ? "Nothing" : visible(amountInBook(reserved, entry, asset));
        return <p class="quiet small">{amount} is reserved today. A balance includes reserved amounts.</p>;
      }}
    </Pages>
  );
}

function Views({ book, entry, account, asset, control }: StatementProps) {
  const [organisation = ""] = account.split("/");
  const tab = (label: string, view?: Control) => (
    <a
      href={href("balances", book, account, asset, ...(view ? [view] : []))}
      aria-current={view === control || undefined}
    >
      {label}
    </a>
  );
  return (
    <>
      <nav class="tabs" aria-label="Histories">
        {asset && tab("Balance")}
        {asset && !entry.assets && tab("Credit limit", "limit")}
        {tab("Freezes", "freeze")}
      </nav>
      {control === "freeze" && organisation !== account && (
        <p>
          The <a href={href("balances", book, organisation, "", "freeze")}>freezes of {visible(organisation)}</a> also
          stop this account.
        </p>
      )}
    </>
  );
}
