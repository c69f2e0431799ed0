import { type Proof, type Transaction, type api, adviceFor, explain } from "minidlt/browser";

import { save } from "../../browser/download.js";
import { sizeInWords } from "../../formats/words.js";
import { useSession } from "../../ledger/session.js";
import { useResource } from "../../ui/load.js";
import { More } from "../../ui/more.js";
import { ResourceView, Notice } from "../../ui/notice.js";
import { Superseded } from "./superseded.js";

/** Fetches the receipt, and checks it before the reader's eyes. */
export function Receipt({ transaction }: { readonly transaction: Transaction }) {
  const { id } = transaction;
  const { ledger } = useSession();
  const [receipt, again] = useResource(() => ledger.receipt(id), [ledger, id]);
  return (
    <section class="card" aria-labelledby="receipt">
      <h2 id="receipt">Receipt</h2>
      <Superseded transaction={transaction}>The receipt proves what was signed then, not what holds now.</Superseded>
      {receipt.state === "loading" && (
        <p class="quiet loading">Waiting for the next block, which confirms the result. This takes about a second …</p>
      )}
      {receipt.state !== "loading" && (
        <ResourceView of={receipt} again={again}>
          {(proof) => <Verification proof={proof} again={again} />}
        </ResourceView>
      )}
    </section>
  );
}

function Verification({ proof, again }: { readonly proof: Proof; readonly again: () => void }) {
  const network = (JSON.parse(proof.genesis) as api.Genesis).network;
  const [checked] = useResource(async () => explain(await proof.verify(), network), [proof]);
  if (checked.state === "loading") {
    return <p class="quiet loading">Checking {sizeInWords(proof.text.length)} in this browser …</p>;
  }
  if (checked.state === "failed") {
    return (
      <Notice tone="bad">
        ✗ This receipt does not hold. {adviceFor(checked.error.message)} The reason: {checked.error.message}{" "}
        <button onClick={again}>Ask again</button>
      </Notice>
    );
  }
  const { summary, rows, basis, limits } = checked.value;
  return (
    <>
      <Notice tone="good">✓ This receipt holds, by the genesis that this node gave. {summary}</Notice>
      <dl>
        <dt>Proven by</dt>
        <dd>{basis}</dd>
        <dt>Not proven</dt>
        <dd>{limits}</dd>
      </dl>
      <More title="All that it proves">
        {() => (
          <dl>
            {rows.map(([name, value]) => (
              <Row key={name} name={name} value={value} />
            ))}
          </dl>
        )}
      </More>
      <div class="row">
        <button onClick={() => save(`receipt-${proof.about?.slice(0, 12)}.json`, proof.text)}>Download receipt</button>
        <button onClick={() => save("genesis.yaml", proof.genesis)}>Download genesis file</button>
        <a href="/console/verify.html">Download page for auditors</a>
      </div>
      <p class="quiet small">
        Anybody who has the genesis file can check the receipt without a node:{" "}
        <code>minidlt verify-receipt FILE --genesis genesis.yaml</code>. Others should not take this file from you
        alone: they compare the network’s id above with what another member tells them.
      </p>
    </>
  );
}

function Row({ name, value }: { readonly name: string; readonly value: string }) {
  return (
    <>
      <dt>{name}</dt>
      <dd class="lines">{value}</dd>
    </>
  );
}
