/** The history of one balance, credit limit or freeze. The empty account is the amount outstanding. */

import { type Control, type api, visible } from "minidlt/browser";
import { useState } from "preact/hooks";

import { href } from "../../browser/router.js";
import { useSession } from "../../ledger/session.js";
import { StatementButton, StatementForm } from "../../statements/dialog.js";
import { Checkbox, DAY_INPUT, InputField } from "../../ui/inputs.js";
import { RecordLink } from "../../ui/record-link.js";
import { FIGURES, Movements } from "./movements.js";
import { Pages } from "./pages.js";

interface StatementProps {
  readonly book: string;
  readonly entry: api.Book;
  readonly account: string;
  readonly asset: string;
  readonly valueDate: string | undefined;
  readonly control: Control | undefined;
}

export function AccountStatement(props: StatementProps) {
  const { book, entry, account, valueDate, control } = props;
  const asset = control === "freeze" ? "" : props.asset;
  const [firstDay, setFirstDay] = useState("");
  const [lastDay, setLastDay] = useState("");
  const since = firstDay || undefined;
  const until = lastDay && !valueDate ? lastDay : undefined;
  const query = { asset, account: account || undefined, since, until, value_date: valueDate, control };
  return (
    <section class="card" aria-label="Statement">
      <div class="head">
        <h2>
          <bdi>{visible(account || "Outstanding")}</bdi>
          {asset && [
            ": ",
            entry.assets ? <RecordLink to={{ type: entry.assets, name: asset }} /> : <bdi>{visible(asset)}</bdi>,
          ]}
        </h2>
        <ProofButton {...{ ...props, asset, since, until }} />
      </div>
      {entry.authority && account && <Views {...props} />}
      <div class="row">
        <InputField label={valueDate ? "First value date" : "First day, in UTC"} {...DAY_INPUT} set={setFirstDay} />
        {!valueDate && <InputField label="Last day, in UTC" {...DAY_INPUT} value={lastDay} set={setLastDay} />}
      </div>
      <Pages<api.Movements>
        key={JSON.stringify([query, entry.closed_through])}
        path={`${book}/movements`}
        query={query}
      >
        {(pages) => {
          const movements = pages.flatMap((page) => page.movements);
          return <Movements statement={{ ...pages[0], movements, next: pages.at(-1)!.next }} {...{ entry, control }} />;
        }}
      </Pages>
    </section>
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

type ProofProps = StatementProps & Readonly<Record<"since" | "until", string | undefined>>;

function ProofButton({ book, account, asset, valueDate, control, since, until }: ProofProps) {
  const { ledger } = useSession();
  const [hasMovements, setHasMovements] = useState(true);
  const proven = {
    account,
    asset,
    valueDate,
    control,
    at: until,
    ...(hasMovements && { since: since ?? new Date(0) }),
  };
  const revealed = valueDate ? "later balances, and can reveal movements of other days" : "next and latest figures";
  return (
    <StatementButton label="Proof" title={`Proof of the closing ${FIGURES[control ?? "balance"].toLowerCase()}`}>
      <StatementForm
        name={[book, account || "outstanding", asset, valueDate, control].filter(Boolean).join("-")}
        fetch={({ onProgress, signal }) => ledger.balanceProof(book, { ...proven, onProgress, signal })}
      >
        <p>Anyone with the genesis file can verify it. It also reveals the account’s {revealed}.</p>
        <Checkbox label="Include all movements of the period" checked={hasMovements} set={setHasMovements} />
      </StatementForm>
    </StatementButton>
  );
}
