import { type Proof, type RecordProof, type api, adviceFor, explain } from "minidlt/browser";

import { save } from "../browser/download.js";
import { sizeInWords } from "../formats/words.js";
import { Fact } from "../ui/fact.js";
import { useResource } from "../ui/load.js";
import { More } from "../ui/more.js";
import { Notice } from "../ui/notice.js";

interface VerificationProps {
  readonly proof: Proof | RecordProof;
  readonly noun: "receipt" | "proof";
  /** The name under which it is saved. */
  readonly file: string;
  readonly again: () => void;
}

/** Checks a proof in this browser, and tells what it proves. */
export function Verification({ proof, noun, file, again }: VerificationProps) {
  const network = (JSON.parse(proof.genesis) as api.Genesis).network;
  const [checked] = useResource(async () => explain(await proof.verify(), network), [proof]);
  if (checked.state === "loading") {
    return <p class="quiet loading">Checking {sizeInWords(proof.text.length)} in this browser …</p>;
  }
  if (checked.state === "failed") {
    return (
      <Notice tone="bad">
        ✗ This {noun} is invalid. {adviceFor(checked.error)} Reason: {checked.error.message}{" "}
        <button onClick={again}>Try again</button>
      </Notice>
    );
  }
  const { summary, rows, basis, limits } = checked.value;
  return (
    <>
      <Notice tone="good">
        ✓ This {noun} is valid according to this node’s genesis file. {summary}
      </Notice>
      <dl>
        <Fact name="Proven by">{basis}</Fact>
        <Fact name="Not proven">{limits}</Fact>
      </dl>
      <More title="Proof details">
        {() => (
          <dl>
            {rows.map(([name, value]) => (
              <Fact key={name} name={name}>
                <span class="lines">{value}</span>
              </Fact>
            ))}
          </dl>
        )}
      </More>
      <div class="row">
        <button onClick={() => save(file, proof.text)}>Download {noun}</button>
        <button onClick={() => save("genesis.yaml", proof.genesis)}>Download genesis file</button>
        <a href="/console/verify.html">Download verification page</a>
      </div>
      <p class="quiet small">
        Anyone with the genesis file can verify the {noun} offline:{" "}
        <code>minidlt verify FILE --genesis genesis.yaml</code>. They should confirm the network id above with another
        member.
      </p>
    </>
  );
}
