/** A record that is written in the page, with a field for each property of its type's schema. */

import { useMemo, useState } from "preact/hooks";

import { type Schema, inlined } from "../../formats/schema-references.js";
import type { Batch } from "./batch.js";
import { Group } from "./entry.js";
import { type FormValue, jsonOf, shapeOf } from "./shape.js";

/** What is half written, by the name of its type. It is kept while the person looks at other screens. */
const begun = new Map<string | undefined, FormValue>();

interface FormProps {
  /** That of the record type. */
  readonly name: string | undefined;
  readonly schema: unknown;
  readonly batch: Batch;
}

export function Form({ name, schema, batch }: FormProps) {
  const shape = useMemo(() => shapeOf(inlined((schema ?? true) as Schema)), [schema]);
  const [written, setWritten] = useState(begun.get(name) ?? "");
  const [faults, setFaults] = useState<readonly string[]>([]);
  const write = (written: FormValue) => {
    begun.set(name, written);
    setWritten(written);
  };
  const add = async () => {
    const { json = "", wrong } = jsonOf(shape, written, true);
    const faults = wrong === undefined ? await batch.add(json) : [wrong];
    setFaults(faults);
    if (faults.length === 0) write("");
  };
  return (
    <form
      class="stack"
      onSubmit={(event) => {
        event.preventDefault();
        add().catch((error: unknown) => setFaults([String(error)]));
      }}
    >
      {shape.is === "group" ? (
        <Group shape={shape} written={written} set={write} isAsked />
      ) : (
        <label>
          The record, as JSON. For a form with fields, choose a record type.
          <textarea
            class="mono"
            rows={6}
            placeholder='{"ISIN": "US0378331005", "price": 27.18}'
            value={typeof written === "string" ? written : ""}
            onInput={({ currentTarget }) => write(currentTarget.value)}
          />
        </label>
      )}
      {faults.length > 0 && (
        <div class="notice bad" role="alert">
          <ul class="bare">
            {faults.map((fault) => (
              <li key={fault}>{fault}</li>
            ))}
          </ul>
        </div>
      )}
      <div>
        <button>Add the record</button>
      </div>
    </form>
  );
}
