/** The proof of what a record is now, and the statement of all that it was. */

import { type KeyedRecord, type Ledger, printable, visible } from "minidlt/browser";
import { useState } from "preact/hooks";

import { save } from "../../browser/download.js";
import { useSession } from "../../ledger/session.js";
import type { RecordType } from "../../registry/record-types.js";
import { StatementButton, StatementForm } from "../../statements/dialog.js";
import { Verification } from "../../statements/verification.js";
import { Action } from "../../ui/action.js";
import { Checkbox } from "../../ui/inputs.js";
import { useResource } from "../../ui/load.js";
import { More } from "../../ui/more.js";
import { ResourceView } from "../../ui/notice.js";
import { type AddressedRecord, recordsOf } from "./reading.js";

interface ProofsProps {
  readonly record: AddressedRecord;
  readonly type: RecordType;
  readonly title: string;
}

export function Proofs({ record, type, title }: ProofsProps) {
  const { ledger } = useSession();
  const { name, holders, content } = record;
  return (
    <StatementButton label="Prove" title={`Prove ${title}`}>
      {!record.superseded_by && (
        <More title="One printable file to hand over">{() => <Printout record={record} type={type} />}</More>
      )}
      {!record.superseded_by && <Proof record={record} />}
      <section class="stack" aria-label="All revisions">
        <h3>All revisions</h3>
        <p class="quiet">
          A statement contains the full history and proves that no revision is missing.{" "}
          {holders && "It discloses the key."}
        </p>
        <StatementForm
          name="history"
          fields={holders && Object.keys(content).filter((field) => !type.keyed?.key.includes(field))}
          fetch={async (options) => recordsOf(await provable(ledger, record), record.address).statement(name, options)}
        />
      </section>
    </StatementButton>
  );
}

function Printout({ record, type }: Omit<ProofsProps, "title">) {
  const { ledger } = useSession();
  const [disclose, setDisclose] = useState<readonly string[]>([]);
  const fields = Object.keys(record.content).filter((field) => !type.keyed?.key.includes(field));
  const download = async () => {
    const proof = await recordsOf(await provable(ledger, record), record.address).prove(record.name, { disclose });
    save(`${record.type}-${record.name}.html`, await printable(proof.text, proof.genesis));
  };
  return (
    <section class="stack" aria-label="Printable file">
      <p class="quiet">
        It shows the current revision and contains its proof.{" "}
        {record.holders ? "It reveals the key, the holders and the fields that you tick." : "It reveals all fields."}
      </p>
      {record.holders && (
        <div class="row">
          {fields.map((field) => (
            <Checkbox
              key={field}
              label={<bdi>{visible(type.fields.find(({ name }) => name === field)?.title ?? field)}</bdi>}
              checked={disclose.includes(field)}
              set={(checked) =>
                setDisclose(checked ? [...disclose, field] : disclose.filter((other) => other !== field))
              }
            />
          ))}
          <button class="plain" onClick={() => setDisclose(fields)}>
            Tick all
          </button>
        </div>
      )}
      <div class="row">
        <Action class="main" run={download}>
          Download printable file
        </Action>
      </div>
    </section>
  );
}

function Proof({ record }: Pick<ProofsProps, "record">) {
  const { ledger } = useSession();
  const { type, name, revision } = record;
  const [proof, again] = useResource(
    async () => recordsOf(await provable(ledger, record), record.address).prove(name),
    [revision],
  );
  return (
    <section class="stack" aria-label="Current revision">
      <h3>Current revision</h3>
      <ResourceView of={proof} again={again}>
        {(proof) => <Verification proof={proof} noun="proof" file={`${type}-${name}.json`} again={again} />}
      </ResourceView>
    </section>
  );
}

/** Proofs are a block behind, so a new revision would be missing. Its receipt waits for that block. */
async function provable(ledger: Ledger, { transaction }: KeyedRecord): Promise<Ledger> {
  // A revision from before a recovery has none, and is old enough.
  await ledger.receipt(transaction).catch(() => undefined);
  return ledger;
}
