/** The balances of a book, and its amounts outstanding. */

import { type api, visible } from "minidlt/browser";
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";

import { href } from "../../browser/router.js";
import { bookAmount } from "../../formats/amounts.js";
import { useRegistry } from "../../registry/registry.js";
import { Checkbox, DAY_INPUT, InputField } from "../../ui/inputs.js";
import { Mark, Notice } from "../../ui/notice.js";
import { usePage } from "../../ui/pager.js";
import { Table } from "../../ui/table.js";
import { Finality } from "./closing.js";
import { Pages, ROWS } from "./pages.js";

interface HoldingsProps {
  readonly book: string;
  readonly entry: api.Book;
  readonly valueDate: string | undefined;
}

export function Holdings(props: HoldingsProps) {
  if (!props.entry.keeper) return <Lists {...props} />;
  return (
    <Pages<api.Balances> path={`${props.book}/balances`} query={{ limit: 1 }} isFirstOnly>
      {([{ accounts_of }]) => <Lists {...props} own={accounts_of} />}
    </Pages>
  );
}

/** `own` is the only organisation whose accounts the node has. */
function Lists({ book, entry, valueDate, own }: HoldingsProps & { readonly own?: string | undefined }) {
  const [filters, setFilters] = useState<Readonly<Record<string, string | undefined>>>({});
  const [zero, setZero] = useState(false);
  const set = (name: string) => (text: string) => setFilters({ ...filters, [name]: text.trim() || undefined });
  const holdings = { ...filters, zero, value_date: valueDate };
  const lists = {
    Holdings: holdings,
    ...(!own && { Outstanding: { ...holdings, account: undefined, outstanding: true } }),
  };
  return (
    <>
      {own && (
        <Notice>Only the accounts of {own} are shown. The keeper has the others, and the amounts outstanding.</Notice>
      )}
      <div class="row">
        <InputField label="Organisation or account" onChange={(event) => set("account")(event.currentTarget.value)} />
        <InputField label="Asset" onChange={(event) => set("asset")(event.currentTarget.value)} />
        <InputField
          label={entry.dated ? "As committed by this day, in UTC" : "At the end of this day, in UTC"}
          {...DAY_INPUT}
          set={set("at")}
        />
        <Checkbox label="Show zero balances" checked={zero} set={setZero} />
      </div>
      {Object.entries(lists).map(([title, query]) => (
        <section key={title} class="card" aria-label={title}>
          <h2>{title}</h2>
          <Pages<api.Balances>
            key={JSON.stringify([query, entry.closed_through])}
            path={`${book}/balances`}
            query={query}
          >
            {(pages) => (
              <>
                <Finality of={pages[0]} />
                <Rows {...{ book, entry, valueDate }} of={pages.flatMap((page) => page.balances)} />
              </>
            )}
          </Pages>
        </section>
      ))}
    </>
  );
}

function Rows({
  book,
  entry,
  valueDate,
  of: balances,
}: HoldingsProps & { readonly of: readonly api.AccountBalance[] }) {
  const [shown, pager] = usePage(balances, ROWS);
  if (!shown[0]) return <p class="quiet">No balances found.</p>;
  const write = (amount: string) => bookAmount(amount, entry.decimals);
  const hasLimits = Boolean(entry.authority) && !entry.assets;
  const amountsOf = (row: api.AccountBalance): Record<string, ComponentChildren> => {
    if (!row.account) return { Outstanding: write(row.balance) };
    if (valueDate) return { Balance: write(row.balance) };
    return {
      Balance: write(row.balance),
      Reserved: write(row.reserved),
      ...(hasLimits && { "Credit limit": write(row.limit ?? "0") }),
      Available: write(row.available),
    };
  };
  const rows = shown.map((row) => {
    const { account, asset } = row;
    // A frozen account is listed even if it has no asset.
    const link = asset ? (
      <a href={href("balances", book, account, asset)}>{visible(asset)}</a>
    ) : (
      <a href={href("balances", book, account, "", "freeze")}>no assets</a>
    );
    const names = account ? [<Account of={row} />, link] : [link];
    return { key: href(account, asset), cells: [...names, ...Object.values(amountsOf(row))] };
  });
  const columns = shown[0].account ? ["Account", "Asset"] : ["Asset"];
  return (
    <>
      <Table columns={columns} amounts={Object.keys(amountsOf(shown[0]))} rows={rows} />
      {pager}
    </>
  );
}

function Account({ of: { account, frozen = false } }: { readonly of: api.AccountBalance }) {
  const owner = useRegistry().organisations.find(({ name }) => name === account.split("/")[0]);
  return (
    <>
      {visible(account)} {(frozen || owner?.standing === "revoked") && <Mark tone="warn">frozen</Mark>}
    </>
  );
}
