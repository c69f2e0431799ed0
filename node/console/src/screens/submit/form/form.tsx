/** The form of one record: for a new one, an amendment, or the correction of a proposal. */

import type { ComponentChildren } from "preact";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";

import { readJson } from "../../../formats/json.js";
import type { RecordType } from "../../../registry/record-types.js";
import { asError } from "../../../ui/load.js";
import { Notice } from "../../../ui/notice.js";
import { BadFields, inputAt } from "./check.js";
import { Entry, FormContext, Group } from "./entry.js";
import "./form.css";
import type { Field, Shape } from "./shape.js";
import { useComputed } from "./use-computed.js";
import { type FieldFaults, type FormValue, jsonOf } from "./value.js";

interface RecordFormProps {
  readonly label: string;
  /** Which record it shows, if it turns between several. */
  readonly nth?: number;
  /** With it, computed fields follow what is typed. */
  readonly type?: RecordType | undefined;
  readonly shape: Shape;
  readonly written: FormValue;
  readonly set: (written: FormValue) => void;
  /** What the button says. */
  readonly action: string;
  /** May throw `BadFields`. */
  readonly submit: () => Promise<void>;
  readonly isReady?: boolean;
  /** What stands between the fields and the button, and beside that. */
  readonly children?: ComponentChildren;
  readonly beside?: ComponentChildren;
}

const NONE: FieldFaults = new Map();
const WHOLE: Field = { name: "", title: "The record", isRequired: true, shape: { is: "json" } };

export function RecordForm(given: RecordFormProps) {
  const { label, nth, type, shape, written, set, action, submit, isReady = true, children, beside } = given;
  const form = useRef<HTMLFormElement>(null);
  const [found, setFaults] = useState(NONE);
  const faulty = useRef(nth);
  const [refusals, setRefusals] = useState(0);
  const [isWorking, setWorking] = useState(false);
  // `submit` may turn to the record that has the faults.
  useMemo(() => (faulty.current = nth), [refusals]);
  const record = shape.is === "group" ? readJson(jsonOf(shape, written).json) : undefined;
  const computed = useComputed(type, shape, written);
  const faults = faulty.current === nth ? new Map([...found].map((one) => placed(shape, record, ...one))) : NONE;
  const focus = (what: string) => form.current?.querySelector<HTMLElement>(what)?.focus();
  useLayoutEffect(() => {
    // Not from somebody who is choosing the type, or types elsewhere.
    if (document.activeElement?.matches("body, main")) focus(":is(input, select):enabled:not([readonly])");
  }, []);
  useLayoutEffect(() => focus("[aria-invalid=true], .faulty :is(input, select, button)"), [refusals]);
  const forget = (at: string) =>
    setFaults(new Map([...faults].filter(([place]) => !isWithin(at, place) && !isWithin(place, at))));
  const run = async () => {
    // Half a date has no value, and would pass for none.
    const halves = [...(form.current?.querySelectorAll("input") ?? [])].filter(({ validity }) => validity.badInput);
    if (halves.length > 0) throw new BadFields(new Map(halves.map(({ name }) => [name, "This is not complete."])));
    await submit();
  };
  const refuse = (error: unknown) => {
    setFaults(error instanceof BadFields ? error.faults : new Map([["", asError(error).message]]));
    setRefusals(refusals + 1);
  };
  const general = shape.is === "group" ? faults.get("") : undefined;
  return (
    <form
      ref={form}
      class="record-form stack"
      aria-label={label}
      noValidate
      onSubmit={(event) => {
        event.preventDefault();
        if (isWorking) return;
        setWorking(true);
        void run()
          .then(() => setFaults(NONE), refuse)
          .finally(() => setWorking(false));
      }}
    >
      <FormContext.Provider value={{ faults, forget, record, computed }}>
        {shape.is === "group" ? (
          <Group key={nth} fields={shape.fields} at="" written={written} set={set} />
        ) : (
          <Entry field={WHOLE} at="" written={written} set={set} />
        )}
      </FormContext.Provider>
      {children}
      {general !== undefined && <Notice tone="bad">{general}</Notice>}
      <div class="row">
        {/* A disabled button would lose the focus. */}
        <button class="main" disabled={!isReady} aria-disabled={isWorking}>
          {action}
        </button>
        {beside}
      </div>
    </form>
  );
}

function isWithin(inner: string, outer: string): boolean {
  return `${inner}/`.startsWith(`${outer}/`);
}

/** A fault within a value that has one input says where it is. */
function placed(shape: Shape, record: unknown, pointer: string, words: string): readonly [string, string] {
  const at = inputAt(shape, record, pointer);
  return [at, at === pointer ? words : `${pointer.slice(at.length + 1)}: ${words}`];
}
