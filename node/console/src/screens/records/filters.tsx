/** A button for each field, which opens the filter that fits it, and then says what is chosen. */

import { visible } from "minidlt/browser";
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";

import { amountOf } from "../../formats/decimal.js";
import { clipped, textOf } from "../../formats/json.js";
import type { RecordField } from "../../formats/record-fields.js";
import { useSession } from "../../ledger/session.js";
import { useEntryNames } from "../../registry/entries.js";
import { wordsOf } from "../../ui/field-value.js";
import { Checkbox } from "../../ui/inputs.js";
import { isDated, unknownField } from "./columns.js";
import { type Filter, TESTS, type View, isFiltered, withFilters } from "./view.js";

/** Limits: fields that have a button until one asks for all, and characters of a text that is looked for. */
const OFFERED = 8;
const LONGEST = 200;

const DATE: RecordField = { ...unknownField(""), kind: "date" };

interface Choice {
  readonly id: string;
  readonly title: string;
  /** What is chosen, in words. Empty if nothing is. */
  readonly words: string;
  readonly inputs: ComponentChildren;
  /** The view with what the inputs hold, by their names. */
  readonly apply: (given: (name: string) => string) => View;
}

interface FiltersProps {
  readonly fields: readonly RecordField[];
  readonly isKeyed: boolean;
  readonly view: View;
  readonly show: (view: View) => void;
}

export function Filters({ fields, isKeyed, view, show }: FiltersProps) {
  const [openId, setOpenId] = useState<string>();
  const [offersAll, setOffersAll] = useState(false);
  const opener = useRef<HTMLElement>(undefined);
  const form = useRef<HTMLFormElement>(null);
  useLayoutEffect(
    () => (form.current?.querySelector("input") ?? form.current?.querySelector("select"))?.focus(),
    [openId],
  );
  // An address may name a field that the type has no more.
  const others = new Set(
    view.filters.map(({ field }) => field).filter((name) => !fields.some(({ path }) => path === name)),
  );
  const ofFields = [...fields, ...[...others].map(unknownField)].map((field) => choiceOf(field, view));
  const offered = ofFields.filter(({ words, id }, at) => offersAll || at < OFFERED || words !== "" || id === openId);
  const owner = isKeyed ? "Owner" : "Submitted by";
  const choices: readonly Choice[] = [
    ...offered,
    {
      id: "owner",
      title: owner,
      words: view.owner ?? "",
      inputs: <Organisations title={owner} chosen={view.owner} />,
      apply: (given) => ({ ...view, owner: given("eq") }),
    },
    {
      id: "day",
      title: "As of",
      words: view.day === undefined ? "" : wordsOf(DATE, view.day),
      inputs: <Input title="Show records as they were at the end of" name="day" type="date" text={view.day} />,
      apply: (given) => ({ ...view, day: given("day") }),
    },
  ];
  const open = choices.find(({ id }) => id === openId);
  const close = (view?: View) => {
    if (view) show(view);
    setOpenId(undefined);
    opener.current?.focus();
  };
  return (
    <div class="stack" role="search" aria-label="Filters">
      <div class="pills">
        {choices.map(({ id, title, words }) => (
          <button
            key={id}
            class={words && "chosen"}
            aria-expanded={id === openId}
            onClick={({ currentTarget }) => {
              opener.current = currentTarget;
              setOpenId(id === openId ? undefined : id);
            }}
          >
            <span>
              <bdi>{visible(title)}</bdi> {words && <b>{visible(clipped(words, LONGEST))}</b>}
            </span>
          </button>
        ))}
        {offered.length < ofFields.length && (
          <button class="plain" onClick={() => setOffersAll(true)}>
            More fields
          </button>
        )}
        {isKeyed && (
          <Checkbox
            label="Show cancelled"
            checked={view.cancelled !== undefined}
            set={(checked) => show({ ...view, cancelled: checked ? "too" : undefined })}
          />
        )}
        {isFiltered(view) && (
          <button
            class="plain"
            onClick={() => close({ ...view, filters: [], owner: undefined, day: undefined, cancelled: undefined })}
          >
            Clear all
          </button>
        )}
      </div>
      {open && (
        <form
          key={`${open.id} ${open.words}`}
          ref={form}
          class="card filter"
          aria-label={`Filter: ${visible(open.title)}`}
          onKeyDown={({ key }) => key === "Escape" && close()}
          onSubmit={(event) => {
            event.preventDefault();
            const given = new FormData(event.currentTarget);
            close(open.apply((name) => (given.get(name) ?? "") as string));
          }}
        >
          {open.inputs}
          <div class="row">
            <button class="main">Apply</button>
            <button type="button" onClick={() => close(open.words ? open.apply(() => "") : undefined)}>
              {open.words ? "Clear" : "Cancel"}
            </button>
          </div>
        </form>
      )}
    </div>
  );
}

function choiceOf(field: RecordField, view: View): Choice {
  const { path, title, kind, reference } = field;
  const isNumeric = kind === "number" || field.isDecimal;
  const own = view.filters.filter((filter) => filter.field === path);
  const textFor = (test: Filter["test"]) => own.find((filter) => filter.test === test)?.text;
  const wordsFor = (text: string) => {
    if (kind === "boolean") return wordsOf(field, text === "true");
    return isDated(field) ? wordsOf(DATE, text) : text;
  };
  const common = {
    id: `field ${path}`,
    title,
    words: own.map(({ test, text }) => `${test === "eq" ? "" : `${TESTS[test]} `}${wordsFor(text)}`).join(" "),
    apply: (given: (name: string) => string) => {
      const filters = (Object.keys(TESTS) as Filter["test"][]).map((test) => {
        const text = given(given("test") === test ? "text" : test).trim();
        return { field: path, test, text: isNumeric && text !== "" && !reference ? plainNumber(text) : text };
      });
      return withFilters(
        view,
        path,
        filters.filter(({ text }) => text !== ""),
      );
    },
  };
  if (reference !== undefined) {
    return { ...common, inputs: <Input title="Key, or KEY@OWNER" name="eq" text={textFor("eq")} /> };
  }
  if (kind === "choice" || kind === "boolean") {
    const options = (kind === "choice" ? field.choices : [true, false]).map(
      (one) => [textOf(one), wordsOf(field, one)] as const,
    );
    return {
      ...common,
      inputs: <Select title={title} name="eq" chosen={textFor("eq")} options={[["", "Any"], ...options]} />,
    };
  }
  if (isNumeric || isDated(field)) {
    const type = isNumeric ? "number" : "date";
    const inputs = (
      <>
        <Input title="From" name="ge" type={type} text={textFor("ge") ?? textFor("eq")} />
        <Input title="Up to" name="le" type={type} text={textFor("le") ?? textFor("eq")} />
      </>
    );
    return { ...common, inputs };
  }
  const tests = (["contains", "begins", "eq"] as const).map((test) => [test, TESTS[test]] as const);
  const inputs = (
    <>
      <Select
        title={title}
        name="test"
        chosen={own[0]?.test ?? (field.isKey ? "begins" : "contains")}
        options={tests}
      />
      <Input title="Text" name="text" text={own[0]?.text} />
    </>
  );
  return { ...common, inputs };
}

/** An input of numbers also takes `007` and `.5`. */
function plainNumber(text: string): string {
  if (amountOf(text)) return text;
  return String(/^-?\d+$/.test(text) ? BigInt(text) : Number(text));
}

interface InputProps {
  readonly title: string;
  readonly name: string;
  readonly type?: "text" | "number" | "date";
  readonly text: string | undefined;
}

function Input({ title, name, type = "text", text = "" }: InputProps) {
  const kinds = {
    text: { maxLength: LONGEST },
    number: { type: "number", step: "any" },
    date: { type: "date", max: "9999-12-31" },
  } as const;
  return (
    <label>
      {title}
      <input name={name} defaultValue={text} autocomplete="off" {...kinds[type]} />
    </label>
  );
}

interface SelectProps {
  readonly title: string;
  readonly name: string;
  readonly options: readonly (readonly [value: string, words: string])[];
  readonly chosen: string | undefined;
}

function Select({ title, name, options, chosen = "" }: SelectProps) {
  const [value, setValue] = useState(chosen);
  return (
    <label>
      <bdi>{visible(title)}</bdi>
      <select name={name} value={value} onChange={({ currentTarget }) => setValue(currentTarget.value)}>
        {options.map(([value, words]) => (
          <option key={value} value={value}>
            {visible(words)}
          </option>
        ))}
      </select>
    </label>
  );
}

function Organisations({ title, chosen }: { readonly title: string; readonly chosen: string | undefined }) {
  const { me } = useSession();
  const known = useEntryNames("organisations");
  const names = new Set([me.identity.organisation, ...known, ...(chosen === undefined ? [] : [chosen])]);
  const options = [...names].map((name) => [name, name] as const);
  return <Select title={title} name="eq" chosen={chosen} options={[["", "Any organisation"], ...options]} />;
}
