import type { Condition } from "minidlt/browser";

import { KINDS } from "../../operations/titles.js";
import { useEntryNames } from "../../registry/entries.js";
import { InputField } from "../../ui/inputs.js";
import { type Query, type QueryInput, valueFor } from "./query.js";

const TESTS: readonly (readonly [test: Condition[1], words: string])[] = [
  ["eq", "is"],
  ["ge", "is at least"],
  ["gt", "is more than"],
  ["le", "is at most"],
  ["lt", "is less than"],
];

/** Filters by name. They are fetched only when somebody opens them. */
export function Filters({ query, fields }: { readonly query: Query; readonly fields: readonly string[] }) {
  const organisations = useEntryNames("organisations");
  const types = useEntryNames("record-types");
  const contracts = useEntryNames("contracts");
  return (
    <div class="filters">
      <fieldset>
        <legend class="unseen">Field condition</legend>
        <label>
          Field
          <input name="field" list="fields" autocomplete="off" />
          <datalist id="fields">
            {fields.map((field) => (
              <option key={field} value={field} />
            ))}
          </datalist>
        </label>
        <label>
          Comparison
          <select name="test">
            {TESTS.map(([test, words]) => (
              <option key={test} value={test}>
                {words}
              </option>
            ))}
          </select>
        </label>
        <InputField label="Value" name="value" autocomplete="off" />
      </fieldset>
      <InputField
        label="Author"
        name="author"
        placeholder="trader@Org01"
        autocomplete="off"
        defaultValue={query.author}
      />
      <Choice name="organisation" label="Organisation" of={organisations} chosen={query.organisation} />
      <Choice name="recordType" label="Record type" of={types} chosen={query.recordType} />
      <Choice name="contract" label="Contract" of={contracts} chosen={query.contract} />
      <Choice name="operation" label="Operation" of={KINDS} chosen={query.operation} />
      <InputField label="From" name="since" type="datetime-local" defaultValue={localOf(query.since)} />
      <InputField label="Until" name="until" type="datetime-local" defaultValue={localOf(query.until)} />
    </div>
  );
}

interface ChoiceProps {
  readonly name: string;
  readonly label: string;
  readonly of: readonly (string | readonly [value: string, words: string])[];
  readonly chosen: string | undefined;
}

function Choice({ name, label, of, chosen }: ChoiceProps) {
  const options = of.map((option) => (typeof option === "string" ? ([option, option] as const) : option));
  // One that stands in the address and is not in the list.
  if (chosen !== undefined && !options.some(([value]) => value === chosen)) options.push([chosen, chosen]);
  return (
    <label>
      {label}
      <select name={name}>
        <option value="">All</option>
        {options.map(([value, words]) => (
          <option key={value} value={value} selected={value === chosen}>
            {words}
          </option>
        ))}
      </select>
    </label>
  );
}

/** Reads the form. What is empty there is no filter any more. */
export function filtersOf(form: FormData): QueryInput {
  const text = (name: string) => {
    const value = form.get(name);
    return typeof value === "string" && value.trim() !== "" ? value.trim() : undefined;
  };
  const time = (name: string) => {
    const value = text(name);
    return value === undefined ? undefined : new Date(value);
  };
  const [field, value] = [text("field"), text("value")];
  const hasCondition = field !== undefined && value !== undefined;
  return {
    author: text("author"),
    organisation: text("organisation"),
    recordType: text("recordType"),
    contract: text("contract"),
    operation: text("operation"),
    since: time("since"),
    until: time("until"),
    where: hasCondition ? [[field, text("test") as Condition[1], valueFor(text("test") as Condition[1], value)]] : [],
  };
}

/** Writes a time as the input for local times takes it. */
function localOf(date: Date | undefined): string | undefined {
  if (date === undefined) return undefined;
  return new Date(date.getTime() - date.getTimezoneOffset() * 60_000).toISOString().slice(0, 16);
}
