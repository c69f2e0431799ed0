/** The records that wait for the person's step. Those of one type can take it together. */

import { type Fields, type KeyedRecord, type api, visible } from "minidlt/browser";
import { useState } from "preact/hooks";

import { omitted } from "../../formats/json.js";
import { stepPhrase, usualState } from "../../formats/steps.js";
import { capitalised } from "../../formats/words.js";
import { useWaitingSteps } from "../../ledger/inbox.js";
import { type RecordType, useKnownTypes } from "../../registry/record-types.js";
import { WithRegistry } from "../../registry/registry.js";
import { WithVersion, keyRulesOf } from "../../registry/type-versions.js";
import { KeyChoice, useKeyring } from "../../signing/key-choice.js";
import { Action } from "../../ui/action.js";
import { Notice } from "../../ui/notice.js";
import { usePage } from "../../ui/pager.js";
import { stateOf } from "../../ui/record-item.js";
import { StepForm } from "../record/step-form.js";
import { InboxLimits, StepItem } from "./step-item.js";
import { type StepOutcome, useStep } from "./use-step.js";

/** Limit: how many records of a type are shown at once. */
const PAGE = 20;

export function Steps() {
  const all = useWaitingSteps();
  const types = useKnownTypes();
  const [outcome, report] = useState<StepOutcome>();
  return (
    <>
      {outcome?.done && <Notice tone="good">{visible(outcome.done)}</Notice>}
      {outcome?.skipped && <Notice tone="warn">{visible(outcome.skipped)}</Notice>}
      {types.map((type) => {
        const steps = all.filter(({ record }) => record.type === type.name);
        return steps.length > 0 && <StepsOfType key={type.name} {...{ type, steps, report }} />;
      })}
      <InboxLimits />
    </>
  );
}

interface StepsProps {
  readonly type: RecordType;
  readonly steps: readonly api.WaitingStep[];
  readonly report: (outcome: StepOutcome) => void;
}

function StepsOfType({ type, steps, report }: StepsProps) {
  const { isAtHome } = useKeyring();
  const [shown, pager] = usePage(steps, PAGE);
  // An id names a revision, so a record that changes is no longer ticked.
  const [ids, setIds] = useState<readonly string[]>([]);
  const ticked = steps.filter(({ id }) => ids.includes(id));
  const toggle = (id: string) => setIds(ids.includes(id) ? ids.filter((other) => other !== id) : [...ids, id]);
  // A step that is being prepared must not come up after the person has chosen another.
  const [isBusy, setBusy] = useState(false);
  const isAll = ticked.length === steps.length;
  return (
    <section class="card" aria-label={`Next steps: ${type.title}`}>
      <div class="head">
        <h2>
          <bdi>{visible(type.title)}</bdi>
        </h2>
        <button class="plain" disabled={isBusy} onClick={() => setIds(isAll ? [] : steps.map(({ id }) => id))}>
          {isAll ? "Tick none" : `Tick all ${steps.length}`}
        </button>
      </div>
      <ul class="items">
        {shown.map((step) => (
          <StepItem key={step.id} of={step}>
            <input
              type="checkbox"
              aria-label={`Tick ${step.record.name}`}
              checked={ids.includes(step.id)}
              disabled={isBusy}
              onChange={() => toggle(step.id)}
            />
          </StepItem>
        ))}
      </ul>
      {pager}
      {ticked.length > 0 &&
        (isAtHome ? <StepActions steps={ticked} {...{ type, report, isBusy, setBusy }} /> : <KeyChoice />)}
    </section>
  );
}

interface StepActionsProps extends StepsProps {
  readonly isBusy: boolean;
  readonly setBusy: (isBusy: boolean) => void;
}

function StepActions({ type, steps, report, isBusy, setBusy }: StepActionsProps) {
  const takeStep = useStep(type);
  const [opened, open] = useState<string>();
  const choices = [...new Set(steps.flatMap(({ next }) => next))].map((state) => {
    const records = steps.filter(({ next }) => next.includes(state)).map(({ record }) => record as KeyedRecord);
    const first = records[0]!;
    const states = keyRulesOf(first, type)?.states;
    const step = states?.steps.find(({ from, to }) => to === state && from === stateOf(first, type));
    const submit = async (fields: Fields) => {
      setBusy(true);
      report(await takeStep(records, state, fields).finally(() => setBusy(false)));
    };
    const start = async () => {
      if (isBusy) return;
      open(step?.fields?.length ? state : undefined);
      if (!step?.fields?.length) await submit({});
    };
    // The values of one record must not be copied to the others.
    const blank = { ...first, content: omitted(first.content, step?.fields ?? []) };
    return {
      state,
      count: records.length,
      first: records.length > 1 ? blank : first,
      step,
      change: { [states?.field ?? ""]: state },
      submit,
      start,
    };
  });
  const usual = usualState(choices.map(({ state }) => state));
  const form = choices.find(({ state }) => state === opened);
  return (
    <>
      <div class="row">
        {choices.map(({ state, count, start }) => (
          <Action key={state} class={state === usual ? "main" : ""} run={start}>
            <bdi>{visible(capitalised(stepPhrase(state, String(count))))}</bdi>
          </Action>
        ))}
      </div>
      {form?.step && (
        <WithRegistry key={`${form.state} ${form.first.name} ${form.count}`}>
          <WithVersion of={form.first} type={type}>
            {(version) => (
              <StepForm
                record={form.first}
                type={version}
                step={form.step!}
                change={form.change}
                submit={form.submit}
              />
            )}
          </WithVersion>
        </WithRegistry>
      )}
    </>
  );
}
