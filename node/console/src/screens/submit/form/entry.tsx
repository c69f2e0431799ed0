/** The inputs for a value: one, or those of a group or a list. */

import { visible, writeJson } from "minidlt/browser";
import { type ComponentChildren, createContext } from "preact";
import { useContext, useId } from "preact/hooks";

import { readJson } from "../../../formats/json.js";
import { pointerTo } from "../../../formats/pointer.js";
import { wordsOf } from "../../../ui/field-value.js";
import { RemoveButton } from "../../../ui/remove-button.js";
import { ReferenceInput } from "./reference-input.js";
import type { Field, Shape } from "./shape.js";
import { TimeInput } from "./time-input.js";
import { type FieldFaults, type FormValue, isBlank, memberOf, membersOf, rowsOf, usualOf } from "./value.js";

interface FormFaults {
  readonly faults: FieldFaults;
  /** Is told which place the person changes. */
  readonly forget: (at: string) => void;
}

export const FaultsContext = createContext<FormFaults>({ faults: new Map(), forget: () => undefined });

interface ValueProps {
  /** Its JSON pointer. */
  readonly at: string;
  readonly written: FormValue | undefined;
  readonly set: (written: FormValue) => void;
}

interface EntryProps extends ValueProps {
  readonly field: Field;
}

export function Entry({ field, ...value }: EntryProps) {
  const { shape } = field;
  if (shape.is !== "group" && shape.is !== "list") return <Single field={field} {...value} />;
  return (
    <Part field={field} at={value.at}>
      {shape.is === "group" ? <Group fields={shape.fields} {...value} /> : <List field={field} of={shape} {...value} />}
    </Part>
  );
}

export function Group({ fields, at, written, set }: ValueProps & { readonly fields: readonly Field[] }) {
  const members = membersOf(written);
  return (
    <div class="fields">
      {fields.map((field) => (
        <Entry
          key={field.name}
          field={field}
          at={pointerTo(at, field.name)}
          written={memberOf(members, field.name)}
          set={(member) => set({ ...members, [field.name]: member })}
        />
      ))}
    </div>
  );
}

function List({ field, of: { each, most }, at, written, set }: EntryProps & { readonly of: Shape & { is: "list" } }) {
  const { forget } = useContext(FaultsContext);
  const rows = rowsOf(written);
  const canGrow = !field.isLocked && rows.length < most;
  // Below single values there is always room for one more.
  const hasBlank = canGrow && each.is !== "group" && rows.at(-1) !== "";
  let filled = 0;
  return (
    <>
      {[...rows, ...(hasBlank ? [""] : [])].map((row, nth, all) => {
        const title = `${field.title} ${nth + 1}`;
        const remove = () => {
          forget(at);
          set(rows.toSpliced(nth, 1));
        };
        return (
          <div key={nth} class="item" role="group">
            <Entry
              field={{ name: title, title, isRequired: true, shape: each }}
              at={pointerTo(at, isBlank(row) ? "-" : filled++)}
              written={row}
              set={(row) => set(rows.toSpliced(nth, 1, row))}
            />
            {!field.isLocked && (row !== "" || nth < all.length - 1) && (
              <RemoveButton label={`Remove ${title}`} remove={remove} />
            )}
          </div>
        );
      })}
      {canGrow && each.is === "group" && (
        <div>
          <button
            type="button"
            onClick={({ currentTarget: { parentElement: place } }) => {
              forget(at);
              set([...rows, usualOf(each)]);
              // As soon as it is there.
              setTimeout(() => place?.previousElementSibling?.querySelector<HTMLElement>("input, select")?.focus());
            }}
          >
            Add to {field.title}
          </button>
        </div>
      )}
    </>
  );
}

function Part({ field, at, children }: { readonly field: Field; readonly at: string; children: ComponentChildren }) {
  const { shape, isLocked = false } = field;
  const { id, fault, notes } = useNotes(field, at);
  const isPlain = shape.is === "list" && shape.each.is !== "group";
  return (
    <fieldset
      class={`${isPlain ? "values" : "part"} ${fault === undefined ? "" : "faulty"}`}
      disabled={isLocked}
      aria-describedby={id}
    >
      <legend>
        <Title of={field} />
      </legend>
      {children}
      {notes}
    </fieldset>
  );
}

function Title({ of: { title, shape, isRequired, isLocked } }: { readonly of: Field }) {
  return (
    <>
      {visible(title)}
      {shape.is === "json" && ", as JSON"}
      {isLocked ? " (fixed)" : !isRequired && " (optional)"}
    </>
  );
}

/** What stands below an input: its fault, and its description. */
function useNotes({ description }: Field, at: string) {
  const id = useId();
  const fault = useContext(FaultsContext).faults.get(at);
  if (fault === undefined && description === undefined) return {};
  const notes = (
    <div id={id} class="small">
      {fault !== undefined && <p class="fault">{fault}</p>}
      {description !== undefined && <p class="quiet">{description}</p>}
    </div>
  );
  return { id, fault, notes };
}

function Single({ field, at, written, set }: EntryProps) {
  const { isRequired, isLocked = false, shape } = field;
  const id = useId();
  const { forget } = useContext(FaultsContext);
  const { id: notesId, fault, notes } = useNotes(field, at);
  const value = typeof written === "string" ? written : "";
  const write = (text: string) => {
    forget(at);
    set(text);
  };
  const named = {
    id,
    name: at,
    "aria-required": isRequired && !shape.orNull && !at.endsWith("/-"),
    "aria-invalid": fault !== undefined,
    "aria-describedby": notesId,
  };
  const plain = { ...named, value, onInput: (event: Event) => write((event.target as HTMLInputElement).value) };
  const { format, reference } = shape.is === "text" || shape.is === "number" ? shape : {};
  return (
    <div class="field">
      <label for={id}>
        <span>
          <Title of={field} />
        </span>
      </label>
      {isLocked ? (
        <input {...named} readOnly value={shape.is === "choice" && value ? choiceText(value) : value} />
      ) : shape.is === "choice" ? (
        <select {...plain}>
          {/* What the record has stays, also if it could not be chosen any more. */}
          {[...new Set(["", ...shape.of.map((choice) => writeJson(choice)), value])].map((json) => (
            <option key={json} value={json}>
              {json && choiceText(json)}
            </option>
          ))}
        </select>
      ) : shape.is === "json" || value.includes("\n") ? (
        <textarea class={shape.is === "json" ? "mono" : ""} rows={at ? 3 : 8} {...plain} />
      ) : reference ? (
        <ReferenceInput to={reference} attributes={named} value={value} set={write} />
      ) : format === "date" ? (
        <input {...plain} type="date" max="9999-12-31" />
      ) : format ? (
        <TimeInput format={format} attributes={named} value={value} set={write} />
      ) : (
        <input {...plain} autocomplete="off" inputMode={shape.is === "number" ? "decimal" : "text"} />
      )}
      {notes}
    </div>
  );
}

function choiceText(json: string): string {
  return visible(wordsOf(undefined, readJson(json)));
}
