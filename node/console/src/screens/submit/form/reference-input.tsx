/** A field that names a record, which is chosen by the beginning of its key. It is a combobox as WAI-ARIA has it. */

import { type Fields, type api, visible } from "minidlt/browser";
import { useId, useLayoutEffect, useState } from "preact/hooks";

import { clipped } from "../../../formats/json.js";
import { counted } from "../../../formats/words.js";
import { type RecordType, useKnownTypes } from "../../../registry/record-types.js";
import { wordsOf } from "../../../ui/field-value.js";
import { useResource } from "../../../ui/load.js";
import { OFFERED, candidatesOf } from "./candidates.js";
import { type HeldAsset, useHeldAssets } from "./held-assets.js";
import type { Reference } from "./shape.js";

/** Limits: how many fields tell the records apart, and how many characters of each. */
const TOLD = { fields: 3, characters: 40 };

/** A record that can be chosen. */
interface Option {
  /** `KEY`, or `KEY@OWNER`. */
  readonly name: string;
  readonly key: string;
  readonly owner: string | undefined;
  readonly summary: string;
}

interface ReferenceInputProps {
  readonly to: Reference;
  /** The book in which the record is an asset that is paid. */
  readonly book: string | undefined;
  readonly attributes: object;
  readonly value: string;
  readonly set: (value: string) => void;
}

export function ReferenceInput({ to, book, attributes, value, set }: ReferenceInputProps) {
  const id = useId();
  const type = useKnownTypes().find(({ name }) => name === to.type);
  const [isOpen, setOpen] = useState(false);
  const [active, setActive] = useState(-1);
  const [answer] = useResource(
    async (signal) => isOpen && type && { value, records: await candidatesOf(type, value.trim(), signal) },
    [isOpen, type, value],
  );
  const found = isOpen && answer.state === "ready" && answer.value ? answer.value : undefined;
  const held = useHeldAssets(book);
  const options = found && type ? optionsOf(type, found.value.trim(), held, found.records) : [];
  const offered = options.slice(0, OFFERED);
  // Enter takes nothing of the answer to an earlier question.
  const current = found?.value === value ? offered : [];
  useLayoutEffect(() => document.getElementById(`${id}-${active}`)?.scrollIntoView({ block: "nearest" }), [active]);
  const show = (isOpen: boolean) => {
    setOpen(isOpen);
    setActive(-1);
  };
  const choose = ({ key, name, owner }: Option) => {
    // A key alone would name the owner's own record first.
    set(owner === to.owner || type?.fields.find(({ isKey }) => isKey)?.kind === "number" ? key : name);
    show(false);
  };
  const press = (event: KeyboardEvent) => {
    const { key } = event;
    const chosen = current[active] ?? (current.length === 1 ? current[0] : undefined);
    if (key === "ArrowDown" || key === "ArrowUp") {
      setOpen(true);
      setActive(
        key === "ArrowDown" ? (active + 1) % (offered.length || 1) : (active > 0 ? active : offered.length) - 1,
      );
    } else if (key === "Enter" && chosen) choose(chosen);
    else if ((key === "Enter" || key === "Escape") && isOpen) show(false);
    else return;
    event.preventDefault();
  };
  const note =
    isOpen && answer.state === "failed"
      ? answer.error.message
      : found && options.length === 0
        ? "No matching keys."
        : options.length > OFFERED && "Keep typing to narrow the list.";
  return (
    <div class="combobox">
      <input
        {...attributes}
        role="combobox"
        aria-autocomplete="list"
        aria-expanded={offered.length > 0}
        aria-controls={id}
        aria-activedescendant={offered[active] && `${id}-${active}`}
        autocomplete="off"
        spellcheck={false}
        placeholder={"Type to find a record"}
        value={value}
        onInput={({ currentTarget }) => {
          set(currentTarget.value);
          show(true);
        }}
        onClick={() => show(true)}
        onBlur={() => show(false)}
        onKeyDown={press}
      />
      {/* The focus stays in the input. */}
      <div class="offers" hidden={offered.length === 0 && !note} onMouseDown={(event) => event.preventDefault()}>
        <ul id={id} class="bare" role="listbox" aria-label={type?.title ?? to.type} hidden={offered.length === 0}>
          {offered.map((record, at) => (
            <li key={at} id={`${id}-${at}`} role="option" aria-selected={at === active} onClick={() => choose(record)}>
              <strong>
                <bdi>{visible(record.key)}</bdi>
              </strong>{" "}
              {record.owner && <span class="quiet">of {record.owner}</span>}{" "}
              <bdi class="quiet small">{record.summary}</bdi>
            </li>
          ))}
        </ul>
        {note && <p class="quiet small">{note}</p>}
      </div>
      <span class="unseen" role="status">
        {note || (found && counted(offered.length, "record"))}
      </span>
    </div>
  );
}

/** Held assets come first. Who has bought one can pay with it, even without its private record. */
function optionsOf(
  type: RecordType,
  start: string,
  held: readonly HeldAsset[],
  records: readonly api.KeyedRecord[],
): readonly Option[] {
  const readable = records.map((record): Option => ({ ...record, summary: summaryOf(type, record) }));
  const matching = held.filter(({ name }) => name.toUpperCase().startsWith(start.toUpperCase()));
  const assets = matching.map(({ name, holdings }): Option => {
    const record = readable.find((option) => option.name === name);
    if (record) return { ...record, summary: `${holdings} · ${record.summary}` };

    const at = type.keyed?.common ? -1 : name.lastIndexOf("@");
    const owner = at < 0 ? undefined : name.slice(at + 1);
    return { name, key: at < 0 ? name : name.slice(0, at), owner, summary: holdings };
  });
  return [...assets, ...readable.filter(({ name }) => !assets.some((asset) => asset.name === name))];
}

function summaryOf({ fields }: RecordType, { content }: api.KeyedRecord): string {
  const told = fields.flatMap((field) => {
    const value = (content as Fields)[field.name];
    const isPlain = !field.isKey && value !== undefined && value !== "" && typeof value !== "object";
    const words = isPlain && clipped(wordsOf(field, value), TOLD.characters);
    // Texts and dates speak for themselves.
    return !words ? [] : typeof value === "string" ? words : `${field.title} ${words}`;
  });
  return visible(told.slice(0, TOLD.fields).join(" · "));
}
