/** What this person usually does with a record: take a step from its state, amend it, and prove it. */

import { type Fields, type Ledger, visible } from "minidlt/browser";
import { useState } from "preact/hooks";

import { href } from "../../browser/router.js";
import { stepPhrase, usualState } from "../../formats/steps.js";
import { capitalised } from "../../formats/words.js";
import { useSession } from "../../ledger/session.js";
import type { RecordType } from "../../registry/record-types.js";
import { WithRegistry } from "../../registry/registry.js";
import { useKeyring } from "../../signing/key-choice.js";
import { ResourceView } from "../../ui/notice.js";
import { badFieldsOf } from "../submit/form/check.js";
import { type Choice, compare } from "./advice.js";
import { Proofs } from "./proofs.js";
import { type AddressedRecord, recordsOf } from "./reading.js";
import { Reason } from "./reason.js";
import { StepForm } from "./step-form.js";
import type { Editing } from "./use-editing.js";

const FIELD_ERRORS = ["record-does-not-fit", "bad-move", "shortfall"];

interface ActionsProps {
  readonly record: AddressedRecord;
  readonly type: RecordType;
  readonly title: string;
  readonly editing: Editing;
}

export function Actions({ record, type, title, editing }: ActionsProps) {
  const { ledger } = useSession();
  const { isAtHome } = useKeyring();
  const { name, holders, revision } = record;
  const { mayEdit, advice, askAgain, choices, edit } = editing;
  const [opened, open] = useState<string>();

  // Only a node can run checks with `refs`. That of another organisation is not to see unsigned input.
  const takeStep = async (change: Fields, earlier: Choice) => {
    const [verdict] = isAtHome ? await compare(record, [{ ...record.content, ...change }]) : [];
    if (verdict?.refusal) throw badFieldsOf(verdict.refusal);
    const outsiders = isAtHome && holders ? await outsidersOf(ledger, record, change) : [];
    await edit(change, verdict ?? earlier.verdict, outsiders);
  };

  const offered = choices.filter(isOffered);
  const usual = usualState(offered.filter(({ verdict }) => !verdict.waits_for).map(({ step }) => step.to));
  return (
    <div class="stack" role="group" aria-label="Actions">
      <div class="row">
        {offered.map(({ step, change, verdict }) => (
          <button
            key={step.to}
            class={step.to === usual ? "main" : ""}
            onClick={() => (step.fields?.length ? open(`${revision} ${step.to}`) : void edit(change, verdict))}
          >
            <bdi>{visible(verdict.waits_for ? `Propose as ${step.to}` : capitalised(stepPhrase(step.to)))}</bdi>
          </button>
        ))}
        {mayEdit && (
          <a class="button" href={href("submit", type.name, "amend", name, ...(holders ? [holders.join()] : []))}>
            Amend
          </a>
        )}
        <Proofs record={record} type={type} title={title} />
      </div>
      {choices.map((choice) =>
        opened === `${revision} ${choice.step.to}` ? (
          <WithRegistry key={opened}>
            <StepForm {...{ ...choice, record, type }} submit={(change) => takeStep(change, choice)} />
          </WithRegistry>
        ) : (
          <Condition key={choice.step.to} {...choice} />
        ),
      )}
      {advice.state === "failed" && <ResourceView of={advice} again={askAgain} />}
    </div>
  );
}

/** The new state may require the fields that the step's form asks for. */
function isOffered({ step, verdict: { status, refusal } }: Choice): boolean {
  return status === "changed" || (FIELD_ERRORS.includes(refusal?.kind ?? "") && Boolean(step.fields?.length));
}

/** Says why a step is not possible, or who must sign it. */
function Condition(choice: Choice) {
  const { step, verdict } = choice;
  if (!isOffered(choice))
    return verdict.refusal ? <Reason action={stepPhrase(step.to, "it")} of={verdict.refusal} /> : null;
  return verdict.waits_for ? <p class="quiet small">{visible(`“${step.to}” needs ${verdict.waits_for}.`)}</p> : null;
}

/** Returns the organisations that a change newly names, and that do not get the record. Nothing is signed. */
async function outsidersOf(ledger: Ledger, record: AddressedRecord, change: Fields): Promise<readonly string[]> {
  const row = { ...record.content, ...change, _revision: record.revision, _owner: record.owner };
  return (await recordsOf(ledger, record).preview([row], { force: true, acceptKeys: true, consent: true })).outsiders;
}
