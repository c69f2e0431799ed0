/** The inputs for a value: one, or those of a group or a list. */

import type { ComponentChildren } from "preact";

import { textOf } from "../../formats/json.js";
import { RemoveButton } from "../../ui/remove-button.js";
import { type Field, type Shape, type FormValue, choiceOf, isEmpty, membersOf, rowsOf } from "./shape.js";

interface EntryProps {
  readonly field: Field;
  readonly written: FormValue | undefined;
  readonly set: (written: FormValue) => void;
  /** Whether the group in which it stands has to be filled in. */
  readonly isAsked: boolean;
}

export function Entry({ field, written, set, isAsked }: EntryProps) {
  const { shape, isRequired } = field;
  if (shape.is === "group") {
    return (
      <Part field={field}>
        <Group shape={shape} written={written} set={set} isAsked={(isAsked && isRequired) || !isEmpty(written)} />
      </Part>
    );
  }
  if (shape.is === "list") {
    return (
      <Part field={field}>
        <List title={field.title} each={shape.each} rows={rowsOf(written)} set={set} />
      </Part>
    );
  }
  return <Single field={field} written={written} set={set} isAsked={isAsked} />;
}

interface GroupProps extends Omit<EntryProps, "field"> {
  readonly shape: Shape & { readonly is: "group" };
}

export function Group({ shape, written, set, isAsked }: GroupProps) {
  const members = membersOf(written);
  return (
    <div class="columns">
      {shape.fields.map((field) => (
        <Entry
          key={field.name}
          field={field}
          written={members[field.name]}
          set={(member) => set({ ...members, [field.name]: member })}
          isAsked={isAsked}
        />
      ))}
    </div>
  );
}

interface ListProps {
  readonly title: string;
  readonly each: Shape;
  readonly rows: readonly FormValue[];
  readonly set: (rows: readonly FormValue[]) => void;
}

function List({ title, each, rows, set }: ListProps) {
  return (
    <>
      {rows.map((row, at) => {
        const name = `${title} ${at + 1}`;
        return (
          <div key={at} class="item" role="group">
            <Entry
              field={{ name, title: name, isRequired: true, shape: each }}
              written={row}
              set={(row) => set(rows.with(at, row))}
              isAsked
            />
            <RemoveButton label={`Remove ${name}`} remove={() => set(rows.toSpliced(at, 1))} />
          </div>
        );
      })}
      <div>
        <button type="button" onClick={() => set([...rows, ""])}>
          Add to {title}
        </button>
      </div>
    </>
  );
}

function Part({ field: { title, description, isRequired }, children }: PartProps) {
  return (
    <fieldset class="part">
      <legend>
        {title}
        {!isRequired && " (optional)"}
      </legend>
      {description !== undefined && <p class="quiet small">{description}</p>}
      {children}
    </fieldset>
  );
}

interface PartProps {
  readonly field: Field;
  readonly children: ComponentChildren;
}

function Single({ field, written = "", set, isAsked }: EntryProps) {
  const { title, description, isRequired, shape } = field;
  const given = {
    value: typeof written === "string" ? written : "",
    required: isAsked && isRequired && shape.orNull !== true,
    onInput: ({ currentTarget: { value } }: { currentTarget: { value: string } }) => set(value),
  };
  return (
    <label>
      <span>
        {title}
        {shape.is === "json" && ", as JSON"}
        {!isRequired && " (optional)"}
      </span>
      {shape.is === "choice" ? (
        <select {...given}>
          <option value="" />
          {shape.of.map((value) => (
            <option key={choiceOf(value)} value={choiceOf(value)}>
              {textOf(value)}
            </option>
          ))}
        </select>
      ) : shape.is === "json" ? (
        <textarea class="mono" rows={3} {...given} />
      ) : shape.is === "text" && shape.isDate ? (
        <input {...given} type="date" />
      ) : (
        <input {...given} inputMode={shape.is === "number" ? "decimal" : "text"} />
      )}
      {description !== undefined && <span class="small">{description}</span>}
    </label>
  );
}
