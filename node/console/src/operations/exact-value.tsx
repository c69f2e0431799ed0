import { visible, writeJson } from "minidlt/browser";

import { isJson } from "../formats/json.js";
import type { RecordField } from "../formats/record-fields.js";

interface ExactValueProps {
  readonly of: unknown;
  /** They give its members their titles and their order. */
  readonly fields?: readonly RecordField[] | undefined;
}

/** A value that a person is about to sign, whole. No two values look the same. */
export function ExactValue({ of, fields = [] }: ExactValueProps) {
  if (typeof of === "string") return <bdi class="lines">{written(of)}</bdi>;
  if (isGroup(of)) {
    const members = new Map<string, unknown>(Object.entries(of));
    const known = new Map(fields.map((field) => [field.name, field]));
    const names = [...new Set([...known.keys(), ...members.keys()])].filter((name) => members.has(name));
    return (
      <dl>
        {names.map((name) => [
          <dt>
            <bdi>{written(known.get(name)?.title ?? name)}</bdi>
          </dt>,
          <dd>
            <ExactValue of={members.get(name)} fields={known.get(name)?.fields} />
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

function isGroup(value: unknown): value is object {
  return typeof value === "object" && value !== null && !Array.isArray(value) && Object.keys(value).length > 0;
}

/** Quotes texts that could be read as another value, such as the number 27. */
function written(text: string): string {
  return visible(text === "" || text.trim() !== text || /[\\"]/.test(text) || isJson(text) ? writeJson(text) : text);
}
