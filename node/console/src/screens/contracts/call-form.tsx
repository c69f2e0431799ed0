import { FUEL, type api } from "minidlt/browser";
import { useState } from "preact/hooks";

import { readJson } from "../../formats/json.js";
import { send } from "../../ledger/requests.js";
import { useSession } from "../../ledger/session.js";
import { useSigning } from "../../signing/provider.js";
import { asError } from "../../ui/load.js";
import { Notice } from "../../ui/notice.js";

type Answer = { readonly text: string } | { readonly error: string } | undefined;

/** Asks a function of a contract, or calls it. The same function may answer both. */
export function CallForm({ name, functions }: { readonly name: string; readonly functions: readonly string[] }) {
  const { ledger } = useSession();
  const sign = useSigning();
  const [chosen, setChosen] = useState(functions[0] ?? "");
  const [given, setGiven] = useState("");
  const [fuel, setFuel] = useState(FUEL);
  const [answer, setAnswer] = useState<Answer>();
  const ask = async (argument: unknown): Promise<Answer> => ({ text: await ledger.query(name, chosen, argument) });
  const call = async (argument: unknown): Promise<Answer> => {
    const path = `/v1/contracts/${encodeURIComponent(name)}/simulate/${encodeURIComponent(chosen)}?fuel=${fuel}`;
    const { result, refusal } = await send<api.Simulation>("POST", path, argument);
    // A failed call would stay on the ledger permanently. If others must sign, too, the contract may answer them differently.
    if (result.status === "failed" && refusal === null)
      return { error: `The call would fail, so nothing was submitted: ${result.reason}` };
    const invoke = { contract: name, function: chosen, arguments: argument, fuel };
    const signed = await sign({ what: { invoke } });
    if (signed.state === "failed") return { error: signed.error.reason };
    // What waits for others, or for an answer, is told beside the form.
    return signed.state === "committed" ? { text: signed.committed.result.result ?? "" } : undefined;
  };
  const run = async (how: typeof ask) => {
    setAnswer(undefined);
    try {
      setAnswer(await how(given.trim() === "" ? undefined : readJson(given)));
    } catch (error) {
      setAnswer({ error: asError(error).message });
    }
  };
  return (
    <form
      class="card"
      aria-label="Use the contract"
      onSubmit={(event) => {
        event.preventDefault();
        void run(event.submitter?.getAttribute("value") === "call" ? call : ask);
      }}
    >
      <h2>Use the contract</h2>
      <label>
        Function
        <select value={chosen} onChange={({ currentTarget }) => setChosen(currentTarget.value)}>
          {functions.map((name) => (
            <option key={name}>{name}</option>
          ))}
        </select>
      </label>
      <label>
        Arguments, as JSON
        <textarea
          class="code"
          spellcheck={false}
          value={given}
          onInput={({ currentTarget }) => setGiven(currentTarget.value)}
        />
      </label>
      <details>
        <summary>Call limit</summary>
        <label>
          Fuel: a call that needs more fails
          <input
            type="number"
            required
            min="1"
            step="1"
            value={fuel}
            onInput={({ currentTarget }) => setFuel(currentTarget.valueAsNumber)}
          />
        </label>
      </details>
      <p class="quiet">
        <strong>Query</strong> reads the contract’s current state and changes nothing. <strong>Call</strong> changes the
        ledger: you sign the call, and it is recorded permanently.
      </p>
      <div class="row">
        <button class="main" value="ask">
          Query
        </button>
        <button value="call">Call</button>
      </div>
      {answer && ("error" in answer ? <Notice tone="bad">{answer.error}</Notice> : <AnswerView text={answer.text} />)}
    </form>
  );
}

function AnswerView({ text }: { readonly text: string }) {
  return text === "" ? (
    <Notice>The function returned nothing.</Notice>
  ) : (
    <pre role="status" aria-label="Result">
      {text}
    </pre>
  );
}
