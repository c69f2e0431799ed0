/** What this person can do with a record: the steps from its state, amend, cancel, destroy and prove. */

import { type Fields, type KeyedRecord, type Ledger, type api, visible } from "minidlt/browser";
import { useState } from "preact/hooks";

import { href } from "../../browser/router.js";
import { send } from "../../ledger/requests.js";
import { hasRole, useSession } from "../../ledger/session.js";
import { outsidersWarning } from "../../operations/audience.js";
import type { RecordType } from "../../registry/record-types.js";
import { WithRegistry, isActive } from "../../registry/registry.js";
import { hasMoves } from "../../registry/type-versions.js";
import { useKeyring } from "../../signing/key-choice.js";
import { useSigning } from "../../signing/provider.js";
import { useResource } from "../../ui/load.js";
import { ResourceView } from "../../ui/notice.js";
import { stateOf } from "../../ui/record-item.js";
import { badFieldsOf } from "../submit/form/check.js";
import { Proofs } from "./proofs.js";
import { type AddressedRecord, recordsOf } from "./reading.js";
import { StepForm } from "./step-form.js";

const FIELD_ERRORS = ["record-does-not-fit", "bad-move", "shortfall"];

/** A step, and what the node says of it. */
interface Choice {
  readonly step: api.Step;
  readonly change: Fields;
  readonly verdict: api.ComparedRow;
}

interface ActionsProps {
  readonly record: AddressedRecord;
  readonly type: RecordType;
  readonly title: string;
  /** Fetches the record again. */
  readonly again: () => void;
}

export function Actions({ record, type, title, again }: ActionsProps) {
  const session = useSession();
  const sign = useSigning();
  const { isAtHome } = useKeyring();
  const { name, holders, revision, cancelled, private_id, superseded_by } = record;
  const isHeld = !holders || (holders.includes(session.me.identity.organisation) && !superseded_by);
  const own = session.me.identity.organisation;
  const hasLeft = holders && !holders.includes(own) && !record.readers?.includes(own);
  const takesEdits = isActive(type) || type.versions !== undefined;
  const mayEdit = isHeld && hasRole(session, "submitter") && takesEdits && !cancelled;
  const [advice, askAgain] = useResource(
    async () => (mayEdit ? adviceFor(record, type) : undefined),
    [mayEdit, revision, type],
  );
  // What the node said of an earlier revision does not hold for this one.
  const { choices = [], cancellation } =
    (advice.state === "ready" && advice.value?.revision === revision && advice.value) || {};
  const [opened, open] = useState<string>();
  const edit = async (change: Fields | null, { waits_for }: api.ComparedRow, outsiders?: readonly string[]) => {
    const needs = waits_for && `It also needs ${waits_for}, so it becomes a proposal.`;
    const warning = [needs, outsidersWarning(outsiders)].filter(Boolean).join(" ");
    // The edit names the revision that is shown, and a public record is meant even if it has a private namesake.
    await sign({
      what: {
        draft: (ledger, options) =>
          recordsOf(ledger, record).draft(record, change, { ...options, publicOnly: !holders }),
        hasMoves: hasMoves(type),
      },
      ...(warning && { warning }),
    });
    again();
  };
  // Only a node can run checks with `refs`. That of another organisation is not to see unsigned input.
  const takeStep = async (change: Fields, earlier: api.ComparedRow) => {
    const [verdict] = isAtHome ? await compare(record, [{ ...record.content, ...change }]) : [];
    if (verdict?.refusal) throw badFieldsOf(verdict.refusal);
    const outsiders = isAtHome && holders ? await outsidersOf(session.ledger, record, change) : [];
    await edit(change, verdict ?? earlier, outsiders);
  };
  return (
    <div class="stack" role="group" aria-label="Actions">
      <div class="row">
        {choices.filter(isOffered).map(({ step, change, verdict }) => (
          <button
            key={step.to}
            class={verdict.waits_for ? "" : "main"}
            onClick={() => (step.fields?.length ? open(`${revision} ${step.to}`) : void edit(change, verdict))}
          >
            {verdict.waits_for ? "Propose as" : "Mark as"} <bdi>{visible(step.to)}</bdi>
          </button>
        ))}
        {mayEdit && (
          <a class="button" href={href("submit", type.name, "amend", name, ...(holders ? [holders.join()] : []))}>
            Amend
          </a>
        )}
        {mayEdit && (
          <button
            disabled={cancellation?.status !== "changed"}
            title={cancellation?.refusal?.detail}
            onClick={() => cancellation && void edit(null, cancellation)}
          >
            Cancel record
          </button>
        )}
        {holders && private_id && isHeld && hasRole(session, "submitter", "admin") && (
          <button
            class="danger"
            onClick={() => void sign({ what: { custody: { purge: { record: private_id, holders: [...holders] } } } })}
          >
            Destroy
          </button>
        )}
        {private_id && hasLeft && hasRole(session, "submitter", "admin") && (
          <button
            class="danger"
            onClick={() =>
              void sign({
                warning: "A former holder can do this once the current holders have destroyed the record.",
                what: { custody: { purge: { record: private_id, holders: [own] } } },
              })
            }
          >
            Delete your revisions
          </button>
        )}
        <Proofs record={record} type={type} title={title} />
      </div>
      {choices.map((choice) =>
        opened === `${revision} ${choice.step.to}` ? (
          <WithRegistry key={opened}>
            <StepForm {...{ ...choice, record, type }} submit={(change) => takeStep(change, choice.verdict)} />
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
  const { refusal, waits_for } = choice.verdict;
  const text = isOffered(choice)
    ? waits_for && `needs ${waits_for}`
    : refusal && `is not possible now: ${refusal.detail}`;
  return text ? <p class="quiet small">{visible(`“${choice.step.to}” ${text}.`)}</p> : null;
}

/** Asks directly, so that the buttons need not wait for the client core. A step may lead back to an earlier content. */
async function compare({ type, revision, owner, holders }: KeyedRecord, contents: readonly Fields[], cancel = false) {
  const rows = contents.map((content) => ({ content, revision, owner }));
  const asked = { rows, cancel, insist: true, compute: "unchanged", ...(holders && { holders, private: true }) };
  const path = `/v1/record-types/${type}/compare?knows_versions=true`;
  const all = rows[0] ? (await send<api.ComparedRows>("POST", path, asked)).rows : [];
  // Each is signed alone, so no other row can fund it.
  return all.map((row): api.ComparedRow =>
    row.shortfall ? { ...row, status: "refused", refusal: row.shortfall } : row,
  );
}

/** Returns the organisations that a change newly names, and that do not get the record. Nothing is signed. */
async function outsidersOf(ledger: Ledger, record: AddressedRecord, change: Fields): Promise<readonly string[]> {
  const row = { ...record.content, ...change, _revision: record.revision, _owner: record.owner };
  return (await recordsOf(ledger, record).preview([row], { force: true, consent: true })).outsiders;
}

/** Asks the node whom each step and a cancellation would need. */
async function adviceFor(record: KeyedRecord, type: RecordType) {
  const { content, revision } = record;
  const { field = "", steps = [] } = type.keyed?.states ?? {};
  const possible = steps.filter(({ from }) => from === stateOf(record, type));
  const stepped = possible.map(({ to }) => ({ ...content, [field]: to }));
  const [verdicts, [cancellation]] = await Promise.all([compare(record, stepped), compare(record, [content], true)]);
  const choices = possible.map((step, at): Choice => ({ step, change: { [field]: step.to }, verdict: verdicts[at]! }));
  return { revision, choices, cancellation };
}
