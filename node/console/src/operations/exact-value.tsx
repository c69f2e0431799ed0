import { visible, writeJson } from "minidlt/browser";

import { isJson, isObject } from "../formats/json.js";
import { type RecordField, membersIn } from "../formats/record-fields.js";

interface ExactValueProps {
  readonly of: unknown;
  /** They give its members their titles and their order. */
  readonly fields?: readonly RecordField[] | undefined;
}

/** A value that a person is about to sign, whole. No two values look the same. */
export function ExactValue({ of, fields = [] }: ExactValueProps) {
  if (typeof of === "string") return <bdi class="lines">{written(of)}</bdi>;
  if (isGroup(of)) {
    return (
      <dl>
        {membersIn(of, fields).map(({ title, value, field }) => [
          <dt>
            <bdi>{written(title)}</bdi>
          </dt>,
          <dd>
            <ExactValue of={value} fields={field?.fields} />
          </dd>,
        ])}
      </dl>
    );
  }
  if (Array.isArray(of) && of.some((item) => isGroup(item) || Array.isArray(item))) {
    return (
      <ol class="stack">
        {(of as readonly unknown[]).map((item, at) => (
          <li key={at}>
            <ExactValue of={item} fields={fields} />
          </li>
        ))}
      </ol>
    );
  }
  return <bdi>{visible(writeJson(of))}</bdi>;
}

function isGroup(value: unknown): value is Readonly<Record<string, unknown>> {
  return isObject(value) && Object.keys(value).length > 0;
}

/** Quotes texts that could be read as another value, such as the number 27. */
function written(text: string): string {
  return visible(text === "" || text.trim() !== text || /[\\"]/.test(text) || isJson(text) ? writeJson(text) : text);
}
