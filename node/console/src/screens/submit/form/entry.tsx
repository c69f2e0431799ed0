/** The inputs for a value: one, or those of a group or a list. */

import { type Fields, visible, writeJson } from "minidlt/browser";
import { type ComponentChildren, createContext } from "preact";
import { useContext, useId, useLayoutEffect, useRef } from "preact/hooks";

import { unitOf } from "../../../formats/amounts.js";
import { childOf, readJson, textOf } from "../../../formats/json.js";
import { pointerTo, stepsOf } from "../../../formats/pointer.js";
import { wordsOf } from "../../../ui/field-value.js";
import { Notice } from "../../../ui/notice.js";
import { RemoveButton } from "../../../ui/remove-button.js";
import { Table } from "../../../ui/table.js";
import { AssetInput } from "./held-assets.js";
import { ReferenceInput } from "./reference-input.js";
import type { Field, Shape } from "./shape.js";
import { TimeInput } from "./time-input.js";
import { type FieldFaults, type FormValue, isBlank, memberOf, membersOf, rowsOf, usualOf } from "./value.js";

/** Limit: items with more fields do not fit side by side. */
const MAX_COLUMNS = 8;

interface FormState {
  /** As far as it can be read. */
  readonly record?: unknown;
  /** What the computed fields will get, as far as that is known. */
  readonly computed?: Fields;
  readonly faults: FieldFaults;
  /** Is told which place the person changes. */
  readonly forget: (at: string) => void;
}

export const FormContext = createContext<FormState>({ faults: new Map(), forget: () => undefined });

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

export function Group({ fields, ...group }: ValueProps & { readonly fields: readonly Field[] }) {
  return <div class="fields">{fields.map((field) => memberEntry(group, field))}</div>;
}

function memberEntry({ at, written, set }: ValueProps, field: Field) {
  const [members, { name }] = [membersOf(written), field];
  const setMember = (member: FormValue) => set({ ...members, [name]: member });
  return <Entry key={name} field={field} at={pointerTo(at, name)} written={memberOf(members, name)} set={setMember} />;
}

function List({ field, of: { each, most }, at, written, set }: EntryProps & { readonly of: Shape & { is: "list" } }) {
  const { faults, forget } = useContext(FormContext);
  const rows = rowsOf(written);
  const canGrow = !field.isLocked && rows.length < most;
  // Below single values there is always room for one more.
  const all = canGrow && each.is !== "group" && rows.at(-1) !== "" ? [...rows, ""] : rows;
  const [list, isAdding] = [useRef<HTMLDivElement>(null), useRef(false)];
  useLayoutEffect(() => {
    if (isAdding.current)
      focusIn(list.current?.querySelectorAll(":scope > .item, :scope > .table td:nth-child(2)")[rows.length - 1]);
    isAdding.current = false;
  });
  const resize = (next: readonly FormValue[]) => {
    isAdding.current = next.length > rows.length;
    forget(at);
    set(next);
  };
  const add = () => resize([...rows, usualOf(each)]);
  // As in a spreadsheet. Otherwise Enter would submit the form after the first line.
  const press = (event: KeyboardEvent) => {
    const cell = event.target instanceof HTMLInputElement && event.target.closest("td");
    if (!cell || event.key !== "Enter" || event.defaultPrevented || event.isComposing) return;
    event.preventDefault();
    const next = cell.parentElement?.[event.shiftKey ? "previousElementSibling" : "nextElementSibling"];
    if (next) focusIn(next.children[cell.cellIndex]);
    else if (canGrow && !event.shiftKey) add();
  };
  let filled = 0;
  const items = all.map((row, nth): Item => {
    const title = `${field.title} ${nth + 1}`;
    const canRemove = !field.isLocked && (row !== "" || nth < all.length - 1);
    return {
      field: { name: title, title, isRequired: true, shape: each },
      at: pointerTo(at, isBlank(row) ? "-" : filled++),
      written: row,
      set: (row) => set(rows.toSpliced(nth, 1, row)),
      button: canRemove && <RemoveButton label={`Remove ${title}`} remove={() => resize(rows.toSpliced(nth, 1))} />,
    };
  });
  const isFlat = each.is === "group" && each.fields.every(({ shape }) => shape.is !== "group" && shape.is !== "list");
  const columns = isFlat && each.fields.length <= MAX_COLUMNS ? each.fields : undefined;
  const bad = columns && items.find((item) => faults.has(item.at));
  return (
    <div ref={list} class="stack" onKeyDown={press}>
      {columns ? (
        <Lines items={items} columns={columns} />
      ) : (
        items.map(({ button, ...item }, nth) => (
          <div key={nth} class="item" role="group">
            <Entry {...item} />
            {button}
          </div>
        ))
      )}
      {bad && <Notice tone="bad">{`${bad.field.title}: ${faults.get(bad.at)}`}</Notice>}
      {canGrow && each.is === "group" && (
        <div>
          <button type="button" onClick={add}>
            Add to {field.title}
          </button>
        </div>
      )}
    </div>
  );
}

const focusIn = (element: Element | undefined) =>
  element?.querySelector<HTMLElement>("input, select, textarea")?.focus();

type Item = EntryProps & { readonly button: ComponentChildren };

function Lines({ items, columns }: { readonly items: readonly Item[]; readonly columns: readonly Field[] }) {
  const rows = items.map((item, nth) => {
    const inputs = columns.map((column) => {
      const description = nth === items.length - 1 ? column.description : undefined;
      return memberEntry(item, { ...column, description, cellLabel: `${column.title}, ${item.field.title}` });
    });
    return { key: String(nth), cells: [nth + 1, ...inputs, item.button] };
  });
  return <Table columns={["No.", ...columns.map(labelOf), "Action"]} rows={rows} />;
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
      <legend>{labelOf(field)}</legend>
      {children}
      {notes}
    </fieldset>
  );
}

function labelOf({ title, shape, isRequired, isLocked, isComputed }: Field): string {
  const note = isLocked ? " (fixed)" : isComputed ? " (computed)" : isRequired ? "" : " (optional)";
  return `${visible(title)}${shape.is === "json" ? ", as JSON" : ""}${note}`;
}

/** The list items around a place, innermost first, and then the record. */
function enclosing(record: unknown, at: string): readonly unknown[] {
  const values = stepsOf(at).reduce<unknown[]>((outer, step) => [childOf(outer[0], step), ...outer], [record]);
  return [...values.filter((_, depth) => Array.isArray(values[depth + 1])), record];
}

/** What stands below an input: its fault, and its description. */
function useNotes({ description }: Field, at: string) {
  const id = useId();
  const fault = useContext(FormContext).faults.get(at);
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
  const { forget, record, computed } = useContext(FormContext);
  const result = field.isComputed ? memberOf(computed, field.name) : undefined;
  const unit = visible(unitOf(shape.amount, enclosing(record, at)));
  const isNumeric = shape.is === "number" || shape.is === "decimal";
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
    "aria-describedby": unit ? `${id}-unit ${notesId ?? ""}`.trim() : notesId,
  };
  const plain = { ...named, value, onInput: (event: Event) => write((event.target as HTMLInputElement).value) };
  const { format, reference } = shape.is === "text" || isNumeric ? shape : {};
  return (
    <div class="field">
      <label for={id} class={field.cellLabel && "unseen"}>
        <span>{field.cellLabel ?? labelOf(field)}</span>
      </label>
      {result !== undefined && result !== null ? (
        <input {...named} readOnly value={textOf(result)} />
      ) : isLocked ? (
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
        <ReferenceInput to={reference} book={shape.book} attributes={named} value={value} set={write} />
      ) : shape.book ? (
        <AssetInput book={shape.book} attributes={plain} />
      ) : format === "date" ? (
        <input {...plain} type="date" max="9999-12-31" />
      ) : format ? (
        <TimeInput format={format} attributes={named} value={value} set={write} />
      ) : (
        <input {...plain} autocomplete="off" inputMode={isNumeric ? "decimal" : "text"} />
      )}
      {unit && (
        <bdi id={`${id}-unit`} class="unit quiet">
          {unit}
        </bdi>
      )}
      {notes}
    </div>
  );
}

function choiceText(json: string): string {
  return visible(wordsOf(undefined, readJson(json)));
}
