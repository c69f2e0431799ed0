import { visible, writeJson } from "minidlt/browser";
import type { ComponentChildren } from "preact";

import { amountText, isAmount } from "../formats/amounts.js";
import { isJson, isObject } from "../formats/json.js";
import { type FieldContent, type RecordField, membersIn, scopeOf } from "../formats/record-fields.js";
import { LineTable, fitsLineTable } from "../ui/line-table.js";

interface ExactValueProps extends FieldContent {
  /** Of a whole record. They give its members their titles and their order. */
  readonly fields?: readonly RecordField[] | undefined;
}

/** A value that a person is about to sign, whole. No two values look the same, unless they are equal amounts. */
export function ExactValue(given: ExactValueProps): ComponentChildren {
  const { value: of, field, fields = field?.fields ?? [] } = given;
  const amount = amountText(given);
  if (amount) return <bdi class="amount">{visible(amount)}</bdi>;
  // A text in the place of an amount gets quotation marks.
  if (typeof of === "string" && !isAmount(field)) return <bdi class="lines">{written(of)}</bdi>;
  if (fitsLineTable({ after: given })) return <LineTable after={given} Value={ExactValue} />;
  if (isGroup(of)) {
    return (
      <dl>
        {membersIn(of, fields).map(({ title, value, field }) => [
          <dt>
            <bdi>{written(title)}</bdi>
          </dt>,
          <dd>
            <ExactValue value={value} field={field} within={scopeOf(given)} />
          </dd>,
        ])}
      </dl>
    );
  }
  if (Array.isArray(of) && of.some((item) => isGroup(item) || Array.isArray(item) || isAmount(field))) {
    return (
      <ol class="stack">
        {(of as readonly unknown[]).map((item, at) => (
          <li key={at}>
            <ExactValue {...given} value={item} />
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
