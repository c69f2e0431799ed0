import { visible } from "minidlt/browser";

import { Checkbox } from "../../ui/inputs.js";
import { More } from "../../ui/more.js";
import type { Column } from "./table-columns.js";

interface ColumnChooserProps {
  readonly all: readonly Column[];
  readonly shown: readonly string[];
  readonly required: readonly string[];
  /** Without ids, it returns to the usual columns. */
  readonly choose: (ids: readonly string[] | undefined) => void;
}

export function ColumnChooser({ all, shown, required, choose }: ColumnChooserProps) {
  const toggle = (id: string, isShown: boolean) =>
    choose(isShown ? [...shown, id] : shown.filter((other) => other !== id));
  return (
    <div class="column-chooser small">
      <More title={`Columns: ${shown.length} of ${all.length}`}>
        {() => (
          <div class="row" role="group" aria-label="Columns">
            {all.map(({ id, title }) => (
              <Checkbox
                key={id}
                label={<bdi>{visible(title)}</bdi>}
                checked={shown.includes(id)}
                disabled={required.includes(id)}
                set={(isShown) => toggle(id, isShown)}
              />
            ))}
            <button class="plain" onClick={() => choose(undefined)}>
              Reset
            </button>
          </div>
        )}
      </More>
    </div>
  );
}
