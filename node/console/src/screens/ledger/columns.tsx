import { Checkbox } from "../../ui/inputs.js";

interface ColumnsProps {
  readonly fields: readonly string[];
  readonly chosen: readonly string[];
  readonly choose: (columns: readonly string[]) => void;
}

/** Chooses the fields that the table shows. */
export function Columns({ fields, chosen, choose }: ColumnsProps) {
  const all = [...new Set([...chosen, ...fields])].sort((one, other) => one.localeCompare(other));
  if (all.length === 0) return null;
  return (
    <details
      class="column-menu"
      onFocusOut={({ currentTarget, relatedTarget }) => {
        if (!currentTarget.contains(relatedTarget as Node | null)) currentTarget.open = false;
      }}
      onKeyDown={({ currentTarget, key }) => {
        if (key !== "Escape") return;
        currentTarget.open = false;
        currentTarget.querySelector("summary")?.focus();
      }}
    >
      <summary class="button">Columns</summary>
      {/* It takes the focus of clicks beside the boxes. */}
      <fieldset class="card" tabIndex={-1}>
        <legend class="unseen">Fields in the table</legend>
        {all.map((field) => (
          <Checkbox
            key={field}
            label={<bdi>{field}</bdi>}
            checked={chosen.includes(field)}
            set={(checked) => choose(checked ? [...chosen, field] : chosen.filter((other) => other !== field))}
          />
        ))}
      </fieldset>
    </details>
  );
}
