/** Asks for the fields that go with a step, such as the payment date for “paid”. */

import { type Fields, type KeyedRecord, type api, visible } from "minidlt/browser";
import { useState } from "preact/hooks";

import { stepPhrase } from "../../formats/steps.js";
import { capitalised } from "../../formats/words.js";
import type { RecordType } from "../../registry/record-types.js";
import { activeOrganisations, useRegistry } from "../../registry/registry.js";
import { recordIn } from "../submit/form/check.js";
import { RecordForm } from "../submit/form/form.js";
import { type Shape, shapeOf, withFieldsOf } from "../submit/form/shape.js";
import { memberOf, writtenOf } from "../submit/form/value.js";
import { rulesOf } from "../submit/terms.js";

interface StepFormProps {
  readonly record: KeyedRecord;
  readonly type: RecordType;
  readonly step: api.Step;
  /** Sets the new state. */
  readonly change: Fields;
  readonly submit: (change: Fields) => Promise<void>;
}

export function StepForm({ record: { content, owner, holders }, type, step, change, submit }: StepFormProps) {
  const pick = (value: (name: string) => unknown) =>
    Object.fromEntries(step.fields?.map((name) => [name, value(name)]) ?? []);
  const setting = { organisations: activeOrganisations(useRegistry()), owner, amended: content };
  const whole = withFieldsOf(shapeOf(type, setting), { ...pick(() => ""), ...content }) as Shape & { is: "group" };
  const shape = { ...whole, fields: whole.fields.filter(({ name }) => step.fields?.includes(name)) };
  const [written, set] = useState(writtenOf(shape, { ...content, ...change }));
  const check = async () => {
    const value = (await recordIn(
      shape,
      written,
      rulesOf(type, holders ? { privateTo: holders } : {}),
      content,
    )) as Fields;
    await submit({ ...pick((name) => memberOf(value, name)), ...change });
  };
  return (
    <div class="card">
      <h2>{visible(capitalised(stepPhrase(step.to)))}</h2>
      <RecordForm label={step.to} shape={shape} written={written} set={set} action="Check and sign" submit={check} />
    </div>
  );
}
