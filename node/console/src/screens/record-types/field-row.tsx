import { visible } from "minidlt/browser";
import { useState } from "preact/hooks";

import { clipped, textOf } from "../../formats/json.js";
import type { Schema } from "../../formats/schema.js";
import { Checkbox, InputField } from "../../ui/inputs.js";
import { RemoveButton } from "../../ui/remove-button.js";
import "./field-row.css";
import { type Field, KINDS, type Kind, OWN_TYPE, kindOf, titleOfField, withKeyword, withKind } from "./fields.js";

/** Limit: most characters of the examples. */
const EXAMPLES = 60;

interface FieldRowProps {
  readonly field: Field;
  readonly set: (field: Field) => void;
  /** Left out for a field that the type cannot do without. Then its name stays, too. */
  readonly remove: (() => void) | undefined;
  /** The other types with a key. */
  readonly targets: readonly string[];
}

/** One field: its title and name, what it holds, and on request its limits. */
export function FieldRow({ field, set, remove, targets }: FieldRowProps) {
  const { name, isRequired, schema, reference, examples } = field;
  const [isOpen, setOpen] = useState(false);
  const kind = kindOf(field);
  // A field gets the kind `json` only by editing the JSON.
  const kinds = (Object.keys(KINDS) as Kind[]).filter((one) => one !== "json" || one === kind);
  const hasUnit = ["number", "integer", "decimal"].includes(kind);
  const put = (keyword: string, value: unknown) => set({ ...field, schema: withKeyword(schema, keyword, value) });
  const keywords = typeof schema === "object" ? schema : {};
  const text = (keyword: string) => ({
    value: (keywords[keyword] ?? "") as string,
    onInput: (event: Event) => put(keyword, (event.target as HTMLInputElement).value || undefined),
  });
  return (
    <div class="field-row" role="group" aria-label={`Field ${name}`}>
      <InputField
        label={<span>Field name</span>}
        required
        readOnly={!remove}
        autocomplete="off"
        spellcheck={false}
        value={name}
        set={(text) => set({ ...field, name: text })}
      />
      <InputField label={<span>Title</span>} autocomplete="off" {...text("title")} />
      <label>
        <span>Data type</span>
        <select value={kind} onChange={({ currentTarget }) => set(withKind(field, currentTarget.value as Kind))}>
          {kinds.map((kind) => (
            <option key={kind} value={kind}>
              {KINDS[kind].name}
            </option>
          ))}
        </select>
      </label>
      <div class="row">
        <Checkbox label="required" checked={isRequired} set={() => set({ ...field, isRequired: !isRequired })} />
        <button
          type="button"
          class="plain"
          aria-label={`More options for ${titleOfField(field)}`}
          aria-expanded={isOpen}
          onClick={() => setOpen(!isOpen)}
        >
          More
        </button>
        {remove && <RemoveButton label={`Remove field ${name}`} remove={remove} />}
      </div>
      {examples?.[0] !== undefined && (
        <p class="examples quiet small">
          <bdi>{visible(clipped(examples.join(" · "), EXAMPLES))}</bdi>
        </p>
      )}
      {reference !== undefined && (
        <label class="detail">
          Referenced type
          <select value={reference} onChange={({ currentTarget }) => set({ ...field, reference: currentTarget.value })}>
            {[...new Set([OWN_TYPE, ...targets, reference])].map((target) => (
              <option key={target} value={target}>
                {target || "this type"}
              </option>
            ))}
          </select>
        </label>
      )}
      {kind === "choice" && (
        <label class="detail">
          Options, separated by commas
          <ParsedInput
            attributes={{ required: true }}
            text={(keywords.enum as string[]).join(", ")}
            set={(text) => {
              const choices = [...new Set(text.split(",").map((one) => one.trim()))].filter(Boolean);
              put("enum", choices);
              return choices.join(", ");
            }}
          />
        </label>
      )}
      {isOpen && (
        <div class="row limits">
          <label class="grows">
            Description
            <input {...text("description")} />
          </label>
          <Limits kind={kind} schema={schema} put={put} />
          {hasUnit && <InputField label="unit" placeholder="kg, or /currency" {...text("x-unit")} />}
        </div>
      )}
    </div>
  );
}

interface ParsedInputProps {
  readonly attributes: object;
  readonly text: string;
  /** Returns what `text` is then. */
  readonly set: (typed: string) => string;
}

/** Shows what was typed, such as `0.50` or `a, `, for as long as that means its text. */
function ParsedInput({ attributes, text, set }: ParsedInputProps) {
  const [last, setLast] = useState({ typed: text, means: text });
  return (
    <input
      {...attributes}
      value={last.means === text ? last.typed : text}
      onInput={({ currentTarget: { value } }) => setLast({ typed: value, means: set(value) })}
    />
  );
}

/** A number as it was typed: large integers keep all their digits. */
function exact(text: string): number | bigint {
  const number = Number(text);
  const isExact = Number.isSafeInteger(number) || !/^-?\d+$/.test(text);
  // The ledger has no integers of more than 64 bits.
  return isExact || Math.abs(number) >= 2 ** 64 ? number : BigInt(text);
}

interface LimitsProps {
  readonly kind: Kind;
  readonly schema: Schema;
  readonly put: (keyword: string, value: unknown) => void;
}

function Limits({ kind, schema, put }: LimitsProps) {
  if (typeof schema === "boolean") return null;
  const number = (keyword: string, label: string, least?: number) => (
    <label>
      {label}
      <ParsedInput
        attributes={{ type: "number", step: kind === "number" ? "any" : 1, min: least }}
        text={textOf(schema[keyword])}
        set={(text) => {
          const value = text === "" ? undefined : exact(text);
          put(keyword, value);
          return textOf(value);
        }}
      />
    </label>
  );
  if (kind === "number" || kind === "integer") {
    return (
      <>
        {"exclusiveMinimum" in schema ? number("exclusiveMinimum", "more than") : number("minimum", "at least")}
        {"exclusiveMaximum" in schema ? number("exclusiveMaximum", "less than") : number("maximum", "at most")}
        {number("multipleOf", "multiple of", 0)}
      </>
    );
  }
  if (kind === "text") {
    return (
      <>
        {number("maxLength", "maximum length", 0)}
        <InputField
          label="pattern"
          spellcheck={false}
          value={(schema.pattern ?? "") as string}
          set={(value) => put("pattern", value || undefined)}
        />
      </>
    );
  }
  return kind === "list" || kind === "references" ? number("minItems", "minimum items", 0) : null;
}
