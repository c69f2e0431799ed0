import { visible } from "minidlt/browser";

import type { RecordField } from "../../formats/record-fields.js";
import { Checkbox } from "../../ui/inputs.js";
import type { View } from "./view.js";

interface MoreTotalsProps {
  readonly fields: readonly RecordField[];
  readonly view: View;
  readonly show: (view: View) => void;
}

/** Offers totals of the numbers that have none by default. */
export function MoreTotals({ fields, view, show }: MoreTotalsProps) {
  if (fields.length === 0) return null;
  const { totals = [] } = view;
  const choose = (path: string, isChosen: boolean): void => {
    const others = totals.filter((other) => other !== path);
    show({ ...view, totals: isChosen ? [...others, path] : others });
  };
  return (
    <details class="small">
      <summary>More totals</summary>
      <div class="row">
        {fields.map(({ path, title }) => (
          <Checkbox
            key={path}
            label={<bdi>{visible(title)}</bdi>}
            checked={totals.includes(path)}
            set={(isChosen) => choose(path, isChosen)}
          />
        ))}
      </div>
    </details>
  );
}
