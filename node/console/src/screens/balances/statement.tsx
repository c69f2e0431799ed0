/** The movements of one asset in one account. The empty account is the amount outstanding. */

import { type api, visible } from "minidlt/browser";
import { useState } from "preact/hooks";

import { href } from "../../browser/router.js";
import { ROUNDED, bookAmount } from "../../formats/amounts.js";
import { useSession } from "../../ledger/session.js";
import { StatementButton, StatementForm } from "../../statements/dialog.js";
import { Fact } from "../../ui/fact.js";
import { Checkbox, DAY_INPUT, InputField } from "../../ui/inputs.js";
import { usePage } from "../../ui/pager.js";
import { RecordLink } from "../../ui/record-link.js";
import { Table } from "../../ui/table.js";
import { Time } from "../../ui/time.js";
import { Chart } from "../../ui/time-chart.js";
import { Pages, ROWS } from "./pages.js";

const MIN_MARGIN_MS = 5000;
/** What a private book has in place of the key of a record that was destroyed. */
const PRIVATE_ID = /^[0-9a-f]{64}$/;

type StatementProps = Readonly<Record<"book" | "account" | "asset", string> & { entry: api.Book }>;

export function AccountStatement({ book, account, asset, entry: { assets, keeper } }: StatementProps) {
  const { ledger } = useSession();
  const [[since, setSince], [until, setUntil]] = [useState(""), useState("")];
  const [hasMovements, setHasMovements] = useState(true);
  const query = { asset, account: account || undefined, since: since || undefined, until: until || undefined };
  const proven = { account, asset, ...(hasMovements && { since: since || new Date(0) }), ...(until && { at: until }) };
  return (
    <section class="card" aria-label="Statement">
      <div class="head">
        <h2>
          <bdi>{visible(account || "Outstanding")}</bdi>:{" "}
          {assets ? <RecordLink to={{ type: assets, name: asset }} /> : <bdi>{visible(asset)}</bdi>}
        </h2>
        <StatementButton label="Proof" title="Proof of the closing balance">
          <StatementForm
            name={`${book}-${account || "outstanding"}-${asset}`}
            fetch={({ onProgress, signal }) => ledger.balanceProof(book, { ...proven, onProgress, signal })}
          >
            <p>Anyone with the genesis file can verify it. It also reveals the account’s next and latest balances.</p>
            <Checkbox label="Include all movements of the period" checked={hasMovements} set={setHasMovements} />
          </StatementForm>
        </StatementButton>
      </div>
      <div class="row">
        <InputField label="First day, in UTC" {...DAY_INPUT} set={setSince} />
        <InputField label="Last day, in UTC" {...DAY_INPUT} set={setUntil} />
      </div>
      <Pages<api.Movements> key={JSON.stringify(query)} path={`${book}/movements`} query={query}>
        {(pages) => (
          <Movements {...pages[0]} movements={pages.flatMap((page) => page.movements)} isPrivate={Boolean(keeper)} />
        )}
      </Pages>
    </section>
  );
}

function Movements({
  opening,
  closing,
  movements,
  decimals,
  isPrivate,
}: api.Movements & { readonly isPrivate: boolean }) {
  const [shown, pager] = usePage(movements, ROWS);
  const write = (amount: string) => bookAmount(amount, decimals);
  const summary = ({ balance, reserved }: api.Balance) =>
    write(balance) + (reserved === "0" ? "" : `, of which ${write(reserved)} reserved`);
  // One point for each block, with margins in which the first and the last balance can be seen.
  const [first, last] = [movements[0]?.created ?? 0, movements.at(-1)?.created ?? 0];
  const margin = Math.max((last - first) / 20, MIN_MARGIN_MS);
  const points = new Map([[first - margin, opening.balance]]);
  for (const { created, after } of movements) points.set(created, after.balance);
  points.set(last + margin, points.get(last) ?? opening.balance);
  const rows = shown.map(({ created, transaction, type, key, owner, counterparty, amount, reserved, after }, at) => ({
    key: String(at),
    cells: [
      <a href={href("transaction", transaction)}>
        <Time ms={created} short />
      </a>,
      isPrivate && PRIVATE_ID.test(key) ? (
        `${type}, content not available`
      ) : (
        <RecordLink to={{ type, name: owner ? `${key}@${owner}` : key, key: `${type} ${key}` }} />
      ),
      visible(counterparty ?? "–"),
      ...[amount, reserved, after.balance].map(write),
    ],
  }));
  return (
    <>
      <dl>
        <Fact name="Opening balance">{summary(opening)}</Fact>
        <Fact name="Closing balance">{summary(closing)}</Fact>
      </dl>
      {rows.length > 0 && (
        <Chart
          label="Chart: balance over time"
          times={[...points.keys()].map((ms) => ms / 1000)}
          lines={[{ colour: "--accent", values: [...points.values()].map(Number), isFilled: true }]}
          write={(value) => ROUNDED.format(value)}
          least={10 ** -decimals}
          isHistory
        />
      )}
      <Table columns={["Time", "Record", "Counterparty"]} amounts={["Amount", "Reservation", "Balance"]} rows={rows} />
      {pager}
    </>
  );
}
