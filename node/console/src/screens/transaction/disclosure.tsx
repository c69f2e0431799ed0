import { useState } from "preact/hooks";

import { save } from "../../browser/download.js";
import { useSession } from "../../ledger/session.js";
import { Action } from "../../ui/action.js";
import { Checkbox } from "../../ui/inputs.js";
import { Notice } from "../../ui/notice.js";

/** Proves some fields of a private record to somebody who does not hold it. */
export function Disclosure({ id, fields }: { readonly id: string; readonly fields: readonly string[] }) {
  const { ledger } = useSession();
  const [chosen, setChosen] = useState<readonly string[]>([]);
  const [done, setDone] = useState<string>();
  const [isSuperseded, setSuperseded] = useState(false);
  const disclose = async () => {
    const proof = await ledger.disclose(id, chosen);
    await proof.verify();
    const name = `proof-${id.slice(0, 12)}.json`;
    save(name, proof.text);
    setSuperseded(proof.superseded > 0);
    setDone(`${name} proves ${chosen.join(", ")} and reveals nothing about the other fields.`);
  };
  return (
    <section class="card" aria-labelledby="disclose">
      <h2 id="disclose">Prove selected fields</h2>
      <p class="quiet">
        Choose the fields to disclose, for example to an auditor. The proof reveals nothing about the other fields.
        Anyone with the genesis file can verify it.
      </p>
      <fieldset class="row">
        <legend class="unseen">Fields to prove</legend>
        {fields.map((field) => (
          <Checkbox
            key={field}
            label={<bdi>{field}</bdi>}
            checked={chosen.includes(field)}
            set={(checked) => {
              setDone(undefined);
              setChosen(checked ? [...chosen, field] : chosen.filter((other) => other !== field));
            }}
          />
        ))}
      </fieldset>
      <div class="row">
        <Action run={disclose} disabled={chosen.length === 0} working="Creating the proof …">
          Download proof
        </Action>
      </div>
      {done !== undefined && <Notice tone="good">{done}</Notice>}
      {done !== undefined && isSuperseded && (
        <Notice tone="warn">
          This revision is superseded. The file proves what was signed at the time, not the current content.
        </Notice>
      )}
    </section>
  );
}
