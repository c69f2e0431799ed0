import { visible, writeJson } from "minidlt/browser";

import { isJson } from "../formats/json.js";

/** A value that a person is about to sign, whole. No two values look the same. */
export function ExactValue({ of }: { readonly of: unknown }) {
  if (typeof of === "string") return <bdi class="lines">{written(of)}</bdi>;
  if (isGroup(of)) {
    return (
      <dl>
        {Object.entries(of as Readonly<Record<string, unknown>>).map(([name, value]) => [
          <dt>
            <bdi>{written(name)}</bdi>
          </dt>,
          <dd>
            <ExactValue of={value} />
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
            <ExactValue of={item} />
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
