/** The figures, the chart and the lines of a statement. */

import { type Control, type api, visible } from "minidlt/browser";
import type { ComponentChildren } from "preact";

import { href } from "../../browser/router.js";
import { ROUNDED, amountInBook, bookAmount } from "../../formats/amounts.js";
import { Fact } from "../../ui/fact.js";
import { Mark } from "../../ui/notice.js";
import { usePage } from "../../ui/pager.js";
import { RecordLink } from "../../ui/record-link.js";
import { Table } from "../../ui/table.js";
import { Time } from "../../ui/time.js";
import { Chart } from "../../ui/time-chart.js";
import { byValueDate, pointsOf, valueDateOf } from "./history.js";
import { ROWS } from "./pages.js";

/** What a private book has in place of the key of a record that was destroyed. */
const PRIVATE_ID = /^[0-9a-f]{64}$/;

export const FIGURES = { balance: "Balance", limit: "Credit limit", freeze: "Number of freezes" };

interface MovementsProps {
  /** With the movements of all pages that were read. */
  readonly statement: api.Movements;
  readonly entry: api.Book;
  readonly asset: string;
  readonly control: Control | undefined;
  /** What stands between the figures and the lines. */
  readonly children: ComponentChildren;
}

type Columns = Record<string, (movement: api.AccountMovement) => ComponentChildren>;

export function Movements({ statement, entry, asset, control, children }: MovementsProps) {
  const { opening, closing, movements, value_date, next } = statement;
  const [shown, pager] = usePage(value_date && !next ? byValueDate(statement) : movements, ROWS);
  const figure = FIGURES[control ?? "balance"];
  const write = (amount: string) => bookAmount(amount, control === "freeze" ? 0 : entry.decimals);
  const withUnit = (amount: string) =>
    control === "freeze" ? write(amount) : visible(amountInBook(amount, entry, asset));
  const summary = ({ balance, reserved }: api.Balance) => (
    <>
      <bdi class="number">{withUnit(balance)}</bdi>
      {reserved !== "0" && <p class="small">with {withUnit(reserved)} reserved</p>}
    </>
  );

  const texts = textColumns(entry, control);
  const amounts: Columns = { [control ? "Change" : "Amount"]: ({ amount }) => write(amount) };
  if (!control && !value_date) amounts.Reservation = ({ reserved }) => write(reserved);
  amounts[figure] = ({ after }) => write(after.balance);
  const cells = Object.values({ ...texts, ...amounts });
  const rows = shown.map((movement, at) => ({ key: String(at), cells: cells.map((cell) => cell(movement)) }));

  // By value date, a movement that was not read could change any day.
  const hasChart = rows.length > 0 && !control && !(value_date && next);
  return (
    <>
      <dl class="balances">
        <Fact name={`Opening ${figure.toLowerCase()}`}>{summary(opening)}</Fact>
        <Fact name={`Closing ${figure.toLowerCase()}`}>{summary(closing)}</Fact>
      </dl>
      {children}
      <Table columns={Object.keys(texts)} amounts={Object.keys(amounts)} rows={rows} />
      {pager}
      {hasChart && <BalanceChart of={statement} />}
    </>
  );
}

function textColumns({ keeper, dated }: api.Book, control: Control | undefined): Columns {
  const columns: Columns = {
    Time: ({ transaction, created }) => (
      <a href={href("transaction", transaction)}>
        <Time ms={created} short />
      </a>
    ),
  };
  // A reservation has no value date.
  if (dated && !control) columns["Value date"] = (movement) => (movement.amount === "0" ? "–" : valueDateOf(movement));
  columns.Record = ({ type, key, owner, forced }) => (
    <span>
      {keeper && PRIVATE_ID.test(key) ? (
        `${type}, content not available`
      ) : (
        <RecordLink to={{ type, name: owner ? `${key}@${owner}` : key, key: `${type} ${key}` }} />
      )}{" "}
      {forced && <Mark tone="warn">forced</Mark>}
    </span>
  );
  if (!control) columns.Counterparty = ({ counterparty }) => visible(counterparty ?? "–");
  return columns;
}

function BalanceChart({ of: statement }: { readonly of: api.Movements }) {
  const points = pointsOf(statement);
  return (
    <Chart
      label="Chart: balance over time"
      times={[...points.keys()].map((ms) => ms / 1000)}
      lines={[{ colour: "--accent", values: [...points.values()], isFilled: true }]}
      write={(value) => ROUNDED.format(value)}
      least={10 ** -statement.decimals}
      isHistory
      isDaily={Boolean(statement.value_date)}
    />
  );
}
