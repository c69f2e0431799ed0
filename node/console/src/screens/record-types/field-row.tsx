import type { Schema } from "../../formats/schema.js";
import { RemoveButton } from "../../ui/remove-button.js";
import "./field-row.css";
import { type Field, KINDS, type Kind, kindOf, without } from "./fields.js";

interface FieldRowProps {
  readonly field: Field;
  readonly set: (field: Field) => void;
  readonly remove: () => void;
}

/** One field: its name, what it holds, and its limits. */
export function FieldRow({ field, set, remove }: FieldRowProps) {
  const { name, isRequired, schema } = field;
  const kind = kindOf(schema);
  return (
    <div class="row field-row" role="group" aria-label={`Field ${name}`}>
      <input
        required
        aria-label="Name of the field"
        placeholder="name"
        autocomplete="off"
        spellcheck={false}
        value={name}
        onInput={({ currentTarget }) => set({ ...field, name: currentTarget.value })}
      />
      <select
        aria-label="What it holds"
        value={kind}
        onChange={({ currentTarget }) => set({ ...field, schema: KINDS[currentTarget.value as Kind].schema })}
      >
        {(Object.keys(KINDS) as Kind[])
          .filter((other) => other !== "json" || kind === "json")
          .map((kind) => (
            <option key={kind} value={kind}>
              {KINDS[kind].name}
            </option>
          ))}
      </select>
      <Limits kind={kind} schema={schema} set={(schema) => set({ ...field, schema })} />
      <label class="check">
        <input type="checkbox" checked={isRequired} onChange={() => set({ ...field, isRequired: !isRequired })} />
        required
      </label>
      <RemoveButton label={`Remove field ${name}`} remove={remove} />
    </div>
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
  readonly set: (schema: Schema) => void;
}

function Limits({ kind, schema, set }: LimitsProps) {
  if (typeof schema === "boolean") return null;
  /** Sets a keyword, or leaves it out. */
  const put = (keyword: string, value: unknown) => {
    set(value === undefined ? without(schema, keyword) : { ...schema, [keyword]: value });
  };
  const number = (keyword: string, label: string, least?: number) => (
    <label>
      {label}
      <input
        type="number"
        step={kind === "number" ? "any" : 1}
        min={least}
        // Without a value, the input would keep that of another kind or field.
        value={(schema[keyword] as number | undefined) ?? ""}
        onChange={({ currentTarget: { value } }) => put(keyword, value === "" ? undefined : exact(value))}
      />
    </label>
  );
  if (kind === "number" || kind === "integer") {
    return (
      <>
        {"exclusiveMinimum" in schema ? number("exclusiveMinimum", "more than") : number("minimum", "at least")}
        {"exclusiveMaximum" in schema ? number("exclusiveMaximum", "less than") : number("maximum", "at most")}
      </>
    );
  }
  if (kind === "text") {
    return (
      <>
        {number("maxLength", "most characters", 0)}
        <label>
          fits the pattern
          <input
            spellcheck={false}
            value={(schema.pattern ?? "") as string}
            onInput={({ currentTarget: { value } }) => put("pattern", value || undefined)}
          />
        </label>
      </>
    );
  }
  if (kind !== "choice") return null;
  return (
    <label class="grows">
      these texts, with commas between them
      <input
        required
        value={(schema.enum as string[]).join(", ")}
        onChange={({ currentTarget: { value } }) =>
          put("enum", [...new Set(value.split(",").map((text) => text.trim()))].filter(Boolean))
        }
      />
    </label>
  );
}
