/** Edits the checks of a type, or of one of its steps. */

import { type api, visible, writeJson } from "minidlt/browser";

import { omitted } from "../../formats/json.js";
import { checksOf } from "../../registry/record-type.js";
import { Checkbox, InputField } from "../../ui/inputs.js";
import { useResource } from "../../ui/load.js";
import { RemoveButton } from "../../ui/remove-button.js";
import { Reader, RefusedFile } from "../submit/reader.js";

const PAUSE_MS = 400;

interface CheckListProps {
  readonly of: readonly api.Check[];
  readonly step?: api.Step;
  readonly set: (checks: api.Check[]) => void;
}

export function CheckList({ of: checks, step, set }: CheckListProps) {
  const suffix = step ? visible(` for ${step.from} → ${step.to}`) : "";
  const input = (at: number, name: "rule" | "message" | "field") => ({
    value: checks[at]?.[name] ?? "",
    onInput: ({ target }: Event) => {
      const { message, field, ...rest }: api.Check = { ...checks[at]!, [name]: (target as HTMLInputElement).value };
      set(checks.with(at, { ...rest, ...(message && { message }), ...(field && { field }) }));
    },
  });
  return (
    <div class="stack">
      {checks.map((check, at) => (
        <fieldset key={at} role="group">
          <legend>{`Check ${at + 1}${suffix}`}</legend>
          <textarea class="mono" aria-label="Rule" placeholder="self.due >= self.issued" {...input(at, "rule")} />
          <div class="columns">
            <InputField label="Message (optional)" {...input(at, "message")} />
            <InputField label="Field (optional)" {...input(at, "field")} />
            <RemoveButton label={`Remove check ${at + 1}${suffix}`} remove={() => set(checks.toSpliced(at, 1))} />
          </div>
          {!step && (
            <Checkbox
              label="Run on every revision, including steps and cancellations"
              checked={check.always === true}
              set={(always) =>
                set(checks.with(at, always ? { ...check, always } : (omitted(check, ["always"]) as api.Check)))
              }
            />
          )}
        </fieldset>
      ))}
      <div>
        <button type="button" onClick={() => set([...checks, { rule: "" }])}>
          Add a check{suffix}
        </button>
      </div>
    </div>
  );
}

interface Compilation {
  readonly error?: string;
  /** About ambiguous checks. Nodes refuse new ones. */
  readonly warnings?: readonly string[];
}

/** Compiles the checks once typing pauses. Returns nothing until then. */
export function useCompilation(type: api.SetRecordType): Compilation | undefined {
  const text = writeJson(type);
  const compile = async (signal: AbortSignal) => {
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
    const { schema, checks, keyed } = type;
    try {
      if (!signal.aborted && checksOf(type)[0]) {
        const reader = await Reader.load();
        reader.want({ schema, checks, keyed, private: null });
        return { text, warnings: reader.ask({ ambiguities: {} }) as string[] };
      }
    } catch (error) {
      // If the reader cannot be loaded, the node still refuses a bad rule.
      if (error instanceof RefusedFile) return { text, error: error.message };
    }
    return { text };
  };
  const [result] = useResource<Compilation & { text: string }>(compile, [text]);
  return result.state === "ready" && result.value.text === text ? result.value : undefined;
}
