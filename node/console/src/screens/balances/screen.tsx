/** The holdings of a book, `#/balances/BOOK`, and the statement of one, `#/balances/BOOK/ACCOUNT/ASSET`. */

import { type api, visible } from "minidlt/browser";
import { useState } from "preact/hooks";

import { type ScreenProps, href } from "../../browser/router.js";
import { bookAmount } from "../../formats/amounts.js";
import { RowTable } from "../../operations/rows.js";
import { bookRows } from "../../operations/rules.js";
import { WithRegistry, useRegistry } from "../../registry/registry.js";
import { Checkbox, DAY_INPUT, InputField } from "../../ui/inputs.js";
import { More } from "../../ui/more.js";
import { Mark, Notice } from "../../ui/notice.js";
import { usePage } from "../../ui/pager.js";
import { Table } from "../../ui/table.js";
import { Pages, ROWS } from "./pages.js";
import { AccountStatement } from "./statement.js";

export function Balances({ path }: ScreenProps) {
  return (
    <WithRegistry>
      <h1>Balances</h1>
      <Book key={path.join("/")} path={path} />
    </WithRegistry>
  );
}

function Book({ path }: ScreenProps) {
  const { books } = useRegistry();
  const [book = books[0]?.name ?? "", account = "", asset] = path;
  const entry = books.find(({ name }) => name === book);
  if (!entry) return <Notice>There is no such book. Create one with “minidlt book set”.</Notice>;
  return (
    <>
      <nav class="tabs" aria-label="Books">
        {books.map(({ name = "" }) => (
          <a key={name} href={href("balances", name)} aria-current={name === book || undefined}>
            {name}
          </a>
        ))}
      </nav>
      {entry.keeper && <p class="quiet">This book is private. Its keeper is {entry.keeper}.</p>}
      {asset ? (
        <AccountStatement {...{ book, account, asset }} entry={entry} />
      ) : (
        <Holdings book={book} keeper={entry.keeper} />
      )}
      <More title="Rules of this book">{() => <RowTable rows={bookRows(entry)} />}</More>
    </>
  );
}

function Holdings({ book, keeper }: { readonly book: string; readonly keeper: string | undefined }) {
  if (!keeper) return <Lists book={book} />;
  return (
    <Pages<api.Balances> path={`${book}/balances`} query={{ limit: 1 }} isFirstOnly>
      {([{ accounts_of }]) => <Lists book={book} own={accounts_of} />}
    </Pages>
  );
}

/** `own` is the only organisation whose accounts the node has. */
function Lists({ book, own }: { readonly book: string; readonly own?: string | undefined }) {
  const [filters, setFilters] = useState<Readonly<Record<string, string | undefined>>>({});
  const [zero, setZero] = useState(false);
  const set = (name: string) => (text: string) => setFilters({ ...filters, [name]: text.trim() || undefined });
  const lists = {
    Holdings: { ...filters, zero },
    ...(!own && { Outstanding: { ...filters, zero, account: undefined, outstanding: true } }),
  };
  return (
    <>
      {own && (
        <Notice>Only the accounts of {own} are shown. The keeper has the others, and the amounts outstanding.</Notice>
      )}
      <div class="row">
        <InputField label="Organisation or account" onChange={(event) => set("account")(event.currentTarget.value)} />
        <InputField label="Asset" onChange={(event) => set("asset")(event.currentTarget.value)} />
        <InputField label="At the end of this day, in UTC" {...DAY_INPUT} set={set("at")} />
        <Checkbox label="Show zero balances" checked={zero} set={setZero} />
      </div>
      {Object.entries(lists).map(([title, query]) => (
        <section key={title} class="card" aria-label={title}>
          <h2>{title}</h2>
          <Pages<api.Balances> key={JSON.stringify(query)} path={`${book}/balances`} query={query}>
            {(pages) => <Rows book={book} of={pages.flatMap((page) => page.balances)} decimals={pages[0].decimals} />}
          </Pages>
        </section>
      ))}
    </>
  );
}

function Rows(given: { readonly book: string; readonly of: api.AccountBalance[]; readonly decimals: number }) {
  const removed = useRegistry().organisations.filter(({ standing }) => standing === "revoked");
  const [shown, pager] = usePage(given.of, ROWS);
  if (!shown[0]) return <p class="quiet">No balances found.</p>;
  const rows = shown.map(({ account, asset, balance, reserved, available }) => {
    const link = <a href={href("balances", given.book, account, asset)}>{visible(asset)}</a>;
    const amounts = [balance, reserved, available].map((amount) => bookAmount(amount, given.decimals));
    const mark = removed.some(({ name }) => name === account.split("/")[0]) && <Mark tone="warn">frozen</Mark>;
    const cells = account ? [[visible(account), " ", mark], link, ...amounts] : [link, amounts[0]];
    return { key: href(account, asset), cells };
  });
  const names = shown[0].account ? ["Account", "Asset"] : ["Asset"];
  const amounts = shown[0].account ? ["Balance", "Reserved", "Available"] : ["Outstanding"];
  return (
    <>
      <Table columns={names} amounts={amounts} rows={rows} />
      {pager}
    </>
  );
}
