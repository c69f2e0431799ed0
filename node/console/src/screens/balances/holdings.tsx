/** The balances of a book, and its amounts outstanding. */

import { type api, visible } from "minidlt/browser";
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";

import { href } from "../../browser/router.js";
import { amountInBook } from "../../formats/amounts.js";
import { useRegistry } from "../../registry/registry.js";
import { Checkbox, InputField } from "../../ui/inputs.js";
import { More } from "../../ui/more.js";
import { Mark } from "../../ui/notice.js";
import { usePage } from "../../ui/pager.js";
import { Table } from "../../ui/table.js";
import { Pages, ROWS } from "./pages.js";
import { type Bounds, Counting } from "./period.js";

interface HoldingsProps {
  readonly book: string;
  readonly entry: api.Book;
  readonly bounds: Bounds;
  readonly periodControl: ComponentChildren;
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
function Lists({ book, entry, bounds, periodControl, own }: HoldingsProps & { readonly own?: string | undefined }) {
  const [filters, setFilters] = useState<Readonly<Record<string, string | undefined>>>({});
  const [zero, setZero] = useState(false);
  const set = (name: string) => (text: string) => setFilters({ ...filters, [name]: text.trim() || undefined });
  const { valueDate, until } = bounds;
  const holdings = { ...filters, zero, value_date: valueDate, at: until };
  const lists = {
    Holdings: holdings,
    ...(!own && { Outstanding: { ...holdings, account: undefined, outstanding: true } }),
  };
  const filterInput = (label: string, name: string) => (
    <InputField label={label} defaultValue={filters[name]} onChange={(event) => set(name)(event.currentTarget.value)} />
  );
  const filterInputs = (
    <div class="row">
      {filterInput("Organisation or account", "account")}
      {filterInput("Asset", "asset")}
      <Checkbox label="Show zero balances" checked={zero} set={setZero} />
    </div>
  );
  return (
    <>
      {Object.entries(lists).map(([title, query]) => (
        <section key={title} class="card figure-list" aria-label={title}>
          <div class="head">
            <h2>{title}</h2>
            {query === holdings && periodControl}
          </div>
          <Pages<api.Balances>
            key={JSON.stringify([query, entry.closed_through])}
            path={`${book}/balances`}
            query={query}
          >
            {(pages) => (
              <>
                <Rows {...{ book, entry, valueDate }} of={pages.flatMap((page) => page.balances)} />
                <Counting of={pages[0]} entry={entry} until={until} />
              </>
            )}
          </Pages>
          {query === holdings && <More title="Filters">{() => filterInputs}</More>}
        </section>
      ))}
      {own && (
        <p class="quiet small">
          Only the accounts of {own} are shown. The keeper has the others, and the amounts outstanding.
        </p>
      )}
    </>
  );
}

interface RowsProps extends Pick<HoldingsProps, "book" | "entry"> {
  readonly valueDate: string | undefined;
  readonly of: readonly api.AccountBalance[];
}

function Rows({ book, entry, valueDate, of: balances }: RowsProps) {
  const [shown, pager] = usePage(balances, ROWS);
  if (!shown[0]) return <p class="quiet">No balances found.</p>;
  // A currency has its own column.
  const write = (amount: string) => visible(amountInBook(amount, entry, ""));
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
