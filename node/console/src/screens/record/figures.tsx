/** The amount, the deadline and the parties of a record, above all its other fields. */

import { visible } from "minidlt/browser";

import { valuesAt } from "../../formats/json.js";
import { mainAmountText, mainFieldsOf } from "../../registry/main-fields.js";
import type { RecordType } from "../../registry/record-types.js";
import { wordsOf } from "../../ui/field-value.js";

/** Limit: how many parties it names. */
const PARTIES = 2;

export function Figures({ content, type }: { readonly content: unknown; readonly type: RecordType }) {
  const { amount, dates, parties } = mainFieldsOf(type);
  const figure = mainAmountText(type, content);
  if (!amount || !figure) return null;

  const isFilled = ({ path }: { readonly path: string }) => Boolean(valuesAt(content, path)[0]);
  const others = [...dates.filter(isFilled).slice(0, 1), ...parties.filter(isFilled).slice(0, PARTIES)];
  return (
    <p class="figures">
      <span>
        <bdi class="quiet small">{visible(amount.title)}</bdi> <bdi class="number">{visible(figure)}</bdi>
      </span>
      {others.map((field) => (
        <span key={field.path}>
          <bdi class="quiet small">{visible(field.title)}</bdi>{" "}
          <bdi>{visible(wordsOf(field, valuesAt(content, field.path)[0]))}</bdi>
        </span>
      ))}
    </p>
  );
}
