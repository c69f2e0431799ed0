/** A new record, written in the form of its type. */

import { visible } from "minidlt/browser";
import { useState } from "preact/hooks";

import { pointerOf } from "../../formats/pointer.js";
import type { Terms } from "../../journal/store.js";
import { useSession } from "../../ledger/session.js";
import type { RecordType } from "../../registry/record-types.js";
import { activeOrganisations, useRegistry } from "../../registry/registry.js";
import { KeyChoice, useKeyring } from "../../signing/key-choice.js";
import { Checkbox } from "../../ui/inputs.js";
import { More } from "../../ui/more.js";
import { recordHref } from "../../ui/record-link.js";
import { BadFields, recordIn } from "./form/check.js";
import { RecordForm } from "./form/form.js";
import { shapeOf } from "./form/shape.js";
import { type FormValue, usualOf } from "./form/value.js";
import { NO_SET_TIME, useKeyedSubmission } from "./keyed-submission.js";
import type { Load } from "./load.js";
import { partiesOf } from "./parties.js";
import { type Runs, usePlainSubmission } from "./plain-submission.js";
import { DaysChoice, USUAL_PROPOSAL_TERMS, planOf } from "./plan.js";
import { PUBLIC_ONLY } from "./publication.js";
import { compare, holdersOf, mayBePublic } from "./sheet.js";
import { rulesOf } from "./terms.js";

/** What is half written, by its type. It is kept while the person looks at other screens. */
const begun = new Map<RecordType | undefined, FormValue>();

interface NewRecordProps {
  readonly type: RecordType | undefined;
  readonly terms: Terms;
  readonly begin: (runs: Runs) => void;
  readonly load: (load: Load) => void;
}

export function NewRecord({ type, terms, begin, load }: NewRecordProps) {
  const { ledger, me } = useSession();
  const { isAtHome } = useKeyring();
  const owner = me.identity.organisation;
  const shape = shapeOf(type ?? { schema: true }, { organisations: activeOrganisations(useRegistry()), owner });
  const [written, setWritten] = useState(begun.get(type) ?? usualOf(shape));
  /** The address of the record that has this key already. */
  const [taken, setTaken] = useState<string>();
  /** Whether the person has confirmed a suspicious key. Undefined for other keys. */
  const [isConfirmed, confirm] = useState<boolean>();
  /** Whether the person means to publish a record that may be private. Undefined for other records. */
  const [isPublicOnly, setPublicOnly] = useState<boolean>();
  const [chosen, choose] = useState(USUAL_PROPOSAL_TERMS);
  const [sendPlain, sendKeyed] = [usePlainSubmission(), useKeyedSubmission()];
  const submitPlain = async (value: unknown) => {
    const rows = [{ place: "The record", value, fault: null }];
    const plan = planOf(type?.policy && isAtHome ? await partiesOf(ledger, terms, rows) : [], terms, chosen);
    if (plan.problem !== undefined) throw new Error(plan.problem);
    const runs = await sendPlain({ rows, plan, terms, fields: type?.fields, columns: [] });
    if (typeof runs !== "object") return;
    begun.delete(type);
    begin(runs);
  };
  const submitKeyed = async (type: RecordType, value: unknown) => {
    if (terms.keepForMs !== undefined) throw new Error(NO_SET_TIME);
    const publicOnly = isPublicOnly === true && mayBePublic({ type, terms });
    const sheet = { type, terms, options: { acceptKeys: isConfirmed === true, publicOnly } };
    const { verdicts, parties, outsiders, effects } = await compare(ledger, sheet, [{ place: "", value }]);
    const { status, changes = [], name, refusal, errors, matching, signs } = verdicts[0]!;
    if (refusal?.kind === "suspicious-key") confirm(false);
    if (refusal?.kind === "may-be-private") setPublicOnly(false);
    const isReply = signs || matching === "match" || matching === "break";
    if (name !== null && !isReply && (status === "refused" ? changes.length > 0 : status !== "new")) {
      setTaken(recordHref({ type: type.name, name, holders: holdersOf(terms, owner) }));
      throw new BadFields(
        new Map([[pointerOf(type.keyed?.key.at(-1) ?? ""), "A record with this key already exists."]]),
      );
    }
    if (refusal) throw new BadFields(new Map(errors));
    const loading = await sendKeyed({
      sheet,
      agreed: verdicts,
      plan: planOf(parties, terms, chosen),
      outsiders,
      effects,
    });
    loading?.follow(() => loading.isDone && !loading.error && begun.delete(type));
    if (loading) load(loading);
  };
  // The node of another organisation is not to see what nobody has agreed to submit.
  if (type?.keyed && !isAtHome) return <KeyChoice />;
  return (
    <>
      {type && <h2>{visible(type.title)}: a new record</h2>}
      <RecordForm
        label="New record"
        type={type}
        shape={shape}
        written={written}
        set={(written) => {
          begun.set(type, written);
          setWritten(written);
          setTaken(undefined);
          confirm(undefined);
          setPublicOnly(undefined);
        }}
        action="Check and sign"
        submit={async () => {
          const value = await recordIn(shape, written, rulesOf(type, terms));
          await (type?.keyed ? submitKeyed(type, value) : submitPlain(value));
        }}
        beside={taken && <a href={taken}>Open the existing record</a>}
      >
        {isConfirmed !== undefined && (
          <Checkbox label="The key is correct: create a new record" checked={isConfirmed} set={confirm} />
        )}
        {isPublicOnly !== undefined && <Checkbox label={PUBLIC_ONLY} checked={isPublicOnly} set={setPublicOnly} />}
        {type?.policy && (
          <More title="If others must sign">
            {() => (
              <div class="fields">
                <DaysChoice chosen={chosen} choose={choose} />
              </div>
            )}
          </More>
        )}
      </RecordForm>
    </>
  );
}
