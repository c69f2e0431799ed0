import { writeJson } from "minidlt/browser";
import { type ComponentChildren, Fragment } from "preact";

import { isAmount } from "../../formats/amounts.js";
import { ExactValue } from "../../operations/exact-value.js";
import { useTypeFields } from "../../registry/record-types.js";

const LONGEST_TEXT = 2000;
const HASH = /^[0-9a-f]{64}$/;

/** The fields of a record or of an operation, a line each. `mark` may add something to the value of a field. */
export function Fields({ of, type, mark }: FieldsProps) {
  const known = useTypeFields()(type).filter((field) => isAmount(field) || field.kind === "group");
  const shown = (name: string, value: unknown): ComponentChildren => {
    const field = known.find((field) => field.name === name);
    return field ? <ExactValue field={field} value={value} within={[of]} /> : <Value of={value} />;
  };
  const fields = Object.entries(of as Record<string, unknown>).filter(([, value]) => value !== undefined);
  if (fields.length === 0) return <p class="quiet">No fields.</p>;
  return (
    <dl>
      {fields.map(([name, value]) => (
        <Fragment key={name}>
          <dt>
            <bdi>{name}</bdi>
          </dt>
          <dd>
            {shown(name, value)} {mark?.(name, value)}
          </dd>
        </Fragment>
      ))}
    </dl>
  );
}

interface FieldsProps {
  readonly of: object;
  readonly type?: string | undefined;
  readonly mark?: (name: string, value: unknown) => ComponentChildren;
}

/** Any value of a record, for people to read. */
export function Value({ of }: { readonly of: unknown }) {
  if (typeof of === "string") return <Text text={of} />;
  if (Array.isArray(of) && of.length > 0 && of.every((item) => typeof item !== "object")) {
    return <bdi>{of.map(String).join(", ")}</bdi>;
  }
  if (Array.isArray(of) && of.length > 0) {
    return (
      <ol class="stack">
        {(of as readonly unknown[]).map((item, at) => (
          <li key={at}>
            <Value of={item} />
          </li>
        ))}
      </ol>
    );
  }
  if (typeof of === "object" && of !== null && Object.keys(of).length > 0) return <Fields of={of} />;
  return <span>{writeJson(of)}</span>;
}

function Text({ text }: { readonly text: string }) {
  if (text === "") return <span class="quiet">empty text</span>;
  if (text.length <= LONGEST_TEXT) return <bdi class={HASH.test(text) ? "mono lines" : "lines"}>{text}</bdi>;
  return (
    <>
      <bdi class="lines">{text.slice(0, LONGEST_TEXT)}</bdi>
      <span class="quiet"> … {text.length.toLocaleString()} characters in total</span>
    </>
  );
}
